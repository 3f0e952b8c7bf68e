using Mono.Cecil;
using Mono.Cecil.Cil;

namespace OvirtSpm.SpmNode.Tests.NativeProgram;

/// <summary>Follows the calls from the program's entry point, except those that <c>FullProgram.IsLinked</c> guards.</summary>
/// <remarks>It overestimates what the native program contains: each virtual method of a constructed type counts as called.</remarks>
sealed class NativeReach : IDisposable
{
    readonly DefaultAssemblyResolver resolver = new();
    readonly Dictionary<MethodDefinition, MethodDefinition?> callers = [];
    readonly Queue<MethodDefinition> pending = [];
    readonly List<(MethodDefinition From, MemberReference To)> uses = [];
    readonly ISet<string> own;

    /// <param name="own">The assemblies whose methods are followed.</param>
    public NativeReach(string folder, ISet<string> own)
    {
        this.own = own;
        resolver.AddSearchDirectory(folder);
        Add(resolver.Resolve(new AssemblyNameReference("spm", null)).EntryPoint, null);
        while (pending.TryDequeue(out var method))
        {
            Follow(method);
        }
    }

    /// <summary>Each type, method or field that is used, with the method that uses it.</summary>
    public IReadOnlyList<(MethodDefinition From, MemberReference To)> Uses => uses;

    public static string AssemblyOf(MemberReference member) =>
        (member as TypeReference ?? member.DeclaringType).Scope?.Name.Replace(".dll", "", StringComparison.Ordinal) ?? "";

    /// <summary>The calls that lead to a method, beginning with the last.</summary>
    public string PathTo(MethodDefinition method)
    {
        List<string> names = [];
        for (var step = method; step is not null; step = callers[step])
        {
            if (step.Name != "MoveNext")
            {
                names.Add($"{step.DeclaringType.FullName.Split('/')[0].Split('.')[^1]}.{step.Name}");
            }
        }
        return string.Join(" < ", names);
    }

    /// <summary>The type arguments of some generic methods, also those that other generic methods pass on.</summary>
    public IEnumerable<TypeReference> TypesPassedTo(Func<MethodReference, bool> isTarget)
    {
        var calls = uses.Select(use => (use.From, To: use.To as GenericInstanceMethod))
            .Where(call => call.To is not null && own.Contains(AssemblyOf(call.To))).ToLookup(call => call.To!.Resolve());
        var targets = calls.Select(same => same.Key).Where(method => isTarget(method)).ToList();
        for (var at = 0; at < targets.Count; at++)
        {
            foreach (var (from, to) in calls[targets[at]])
            {
                // The body of an asynchronous method is in a class of its own.
                var source = from.Name == "MoveNext" ? callers[from]! : from;
                if (!to!.GenericArguments[0].IsGenericParameter || !source.HasGenericParameters)
                {
                    yield return to.GenericArguments[0];
                }
                else if (!targets.Contains(source))
                {
                    targets.Add(source);
                }
            }
        }
    }

    public void Dispose() => resolver.Dispose();

    static IEnumerable<Instruction> NextOf(Instruction step)
    {
        if (step.Operand is Instruction target && step.Previous?.Operand is MethodReference { Name: "get_IsLinked" })
        {
            return step.OpCode.Code is Code.Brfalse or Code.Brfalse_S ? [target] : [step.Next];
        }
        var targets = step.Operand as Instruction[] ?? (step.Operand is Instruction only ? [only] : []);
        var ends = step.OpCode.FlowControl is FlowControl.Branch or FlowControl.Return or FlowControl.Throw;
        return ends ? targets : [.. targets, step.Next];
    }

    static HashSet<Instruction> LiveStepsOf(MethodBody body)
    {
        HashSet<Instruction> live = [];
        var open = new Stack<Instruction>(body.ExceptionHandlers.SelectMany(one => new[] { one.HandlerStart, one.FilterStart }));
        open.Push(body.Instructions[0]);
        while (open.TryPop(out var step))
        {
            if (step is not null && live.Add(step))
            {
                NextOf(step).ToList().ForEach(open.Push);
            }
        }
        return live;
    }

    void Add(MethodDefinition method, MethodDefinition? caller)
    {
        if (callers.TryAdd(method, caller))
        {
            pending.Enqueue(method);
        }
    }

    void Follow(MethodDefinition method)
    {
        var machines = method.CustomAttributes.Where(one => one.AttributeType.Name.EndsWith("MachineAttribute", StringComparison.Ordinal));
        foreach (var machine in machines)
        {
            Construct(((TypeReference)machine.ConstructorArguments[0].Value).Resolve(), method);
        }
        foreach (var step in method.HasBody ? LiveStepsOf(method.Body) : [])
        {
            if (step.Operand is MemberReference used and not GenericParameter)
            {
                uses.Add((method, used));
                Follow(method, step.OpCode.Code, used);
            }
        }
    }

    void Follow(MethodDefinition method, Code code, MemberReference used)
    {
        if (used is TypeReference || used.DeclaringType.IsArray || !own.Contains(AssemblyOf(used)))
        {
            return;
        }
        var type = used.DeclaringType.Resolve();
        var isStaticField = code is Code.Ldsfld or Code.Ldsflda or Code.Stsfld;
        if ((isStaticField || !type.IsBeforeFieldInit) && type.Methods.FirstOrDefault(one => one.Name == ".cctor") is { } initializer)
        {
            Add(initializer, method);
        }
        if (used is MethodReference called)
        {
            Add(called.Resolve(), method);
            if (called.Name == ".ctor")
            {
                Construct(type, method);
            }
        }
    }

    void Construct(TypeDefinition type, MethodDefinition caller)
    {
        foreach (var method in type.Methods.Where(one => one.IsVirtual))
        {
            Add(method, caller);
        }
    }
}
