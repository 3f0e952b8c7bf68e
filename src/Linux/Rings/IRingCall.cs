namespace OvirtSpm.Linux.Rings;

/// <summary>Who waits for a call of a <see cref="Ring"/>.</summary>
interface IRingCall
{
    /// <summary>On the ring's thread.</summary>
    /// <param name="result">The kernel's: an errno is below 0.</param>
    void Returned(int result);
}
