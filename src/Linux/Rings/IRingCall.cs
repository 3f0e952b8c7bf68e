namespace OvirtSpm.Linux.Rings;

/// <summary>Receives the completion of an operation submitted to a <see cref="Ring"/>.</summary>
interface IRingCall
{
    /// <summary>Called on the ring's thread.</summary>
    /// <param name="result">The kernel's result; a negative errno on failure.</param>
    void Returned(int result);
}
