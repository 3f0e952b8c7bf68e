using System.Diagnostics.CodeAnalysis;

namespace OvirtSpm.Walk;

/// <summary>A violated invariant. It ends the walk.</summary>
sealed class Fault(string message) : Exception(message)
{
    public static void Unless([DoesNotReturnIf(false)] bool holds, string message)
    {
        if (!holds)
        {
            throw new Fault(message);
        }
    }
}
