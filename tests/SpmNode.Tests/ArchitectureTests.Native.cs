using System.Xml.Linq;
using Mono.Cecil;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Tests.NativeProgram;
using OvirtSpm.Terminal;

namespace OvirtSpm.SpmNode.Tests;

/// The rules for the native program, checked without its compiler, which takes minutes.
public partial class ArchitectureTests
{
    /// The assemblies that the compiler gets besides the framework.
    static readonly HashSet<string> NativeParts =
    [
        .. XDocument.Load(Clone.At("packaging/native/native.csproj")).Descendants("Part")
            .SelectMany(part => part.Attribute("Include")!.Value.Split(';')),
    ];

    static NativeReach FollowNativeProgram() =>
        new(AppContext.BaseDirectory, Projects.SelectMany(level => level).Append("spm").Intersect(NativeParts).ToHashSet());

    [Fact]
    public void Commands_reach_the_server_Akka_and_the_storage_kinds_only_through_the_full_program()
    {
        using var reach = FollowNativeProgram();
        string[] framework = ["System", "Microsoft.Win32", "Microsoft.Extensions.Configuration", "Microsoft.Extensions.Logging"];
        var outside = reach.Uses.Where(use => NativeReach.AssemblyOf(use.To) is var assembly && !NativeParts.Contains(assembly)
            && !framework.Any(prefix => assembly.StartsWith(prefix, StringComparison.Ordinal)));

        Assert.DoesNotContain(NativeParts, part => part.Split('.')[0] is "Akka" or "Storage" or "Tools");
        Assert.Contains(reach.Uses, use => use.To.Name == nameof(Api.Client.NodeClient.HookAsync));
        AssertNone(outside.Select(use => $"{use.To}: {reach.PathTo(use.From)}").Take(10), "Create that command through FullCommands.");
    }

    [Fact]
    public void The_native_program_has_no_JSON_by_reflection()
    {
        using var reach = FollowNativeProgram();
        var reflecting = reach.Uses.Where(use => use.To.DeclaringType?.Name == nameof(WireJson));
        AssertNone(reflecting.Select(use => reach.PathTo(use.From)), "Use GeneratedJson.");
    }

    /// The full program prints any type, so its tests would not notice a missing one.
    [Fact]
    public void The_native_program_prints_only_generated_types()
    {
        using var reach = FollowNativeProgram();
        var printed = reach.TypesPassedTo(method => method.DeclaringType.FullName == typeof(Output).FullName).Select(ItemOf).ToHashSet();
        var generated = typeof(GeneratedJson).GetProperties().SelectMany(property => property.PropertyType.GenericTypeArguments)
            .Where(type => type != typeof(object)).Select(type => type.FullName!.Replace('+', '/'));

        Assert.Contains(typeof(StatusReply).FullName!, printed);
        AssertNone(printed.Except(generated), "List it in GeneratedJson.");

        static string ItemOf(TypeReference type) => type switch
        {
            GenericInstanceType { Namespace: "System.Collections.Generic", GenericArguments: [var item] } => item.FullName,
            _ => type.GetElementType().FullName,
        };
    }
}
