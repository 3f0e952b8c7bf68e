using System.Reflection;
using System.Runtime.CompilerServices;

namespace OvirtSpm.SpmNode.Tests.Surface;

public sealed class MessageTests
{
    static readonly Assembly[] Ours =
    [
        .. Directory.EnumerateFiles(Clone.At("src"), "*.csproj", SearchOption.AllDirectories)
            .Select(project =>
                Assembly.Load(Path.GetFileNameWithoutExtension(project).Replace("SpmNode", "spm", StringComparison.Ordinal))),
    ];

    /// People read "no longer SPM: … ForeignRefused { Reason = …": a record that nobody gave words prints its fields.
    [Fact]
    public void No_text_has_a_record_in_it_that_prints_its_fields()
    {
        var printed = Ours.SelectMany(Printed).Distinct().ToList();
        // Outcomes are printed all over: if none is seen, nothing is.
        Assert.Contains(printed, type => type.Name == "AcquireOutcome");
        var raw = printed.SelectMany(MayBe).Where(PrintsItsFields).Select(type => type.FullName).Distinct().Order().ToList();
        Assert.True(raw.Count == 0, $"Give these a ToString for people, or print what they have:\n{string.Join('\n', raw)}");
    }

    /// <summary>What any interpolated string takes: for each type the compiler calls another instance of the same generic method.</summary>
    static IEnumerable<Type> Printed(Assembly assembly)
    {
        const int methodSpecification = 0x2B000000;
        for (var row = 1; ; row++)
        {
            MethodBase? called;
            try
            {
                called = assembly.ManifestModule.ResolveMethod(methodSpecification | row);
            }
            catch (ArgumentOutOfRangeException)
            {
                yield break;
            }
            catch (Exception open) when (open is BadImageFormatException or ArgumentException)
            {
                // Of a type parameter.
                continue;
            }
            if (called is MethodInfo { Name: "AppendFormatted" } append && append.DeclaringType == typeof(DefaultInterpolatedStringHandler))
            {
                yield return append.GetGenericArguments()[0];
            }
        }
    }

    static IEnumerable<Type> MayBe(Type printed) =>
        Ours.Contains((Nullable.GetUnderlyingType(printed) ?? printed).Assembly) ? Ours.SelectMany(assembly => assembly.GetTypes()).Where(printed.IsAssignableFrom) : [];

    static bool PrintsItsFields(Type type) =>
        !type.IsAbstract && type.GetMethod("PrintMembers", BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly) is not null
        && type.GetMethod(nameof(ToString), Type.EmptyTypes)!.IsDefined(typeof(CompilerGeneratedAttribute));
}
