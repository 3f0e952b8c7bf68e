namespace OvirtSpm.Coordination.UserLeases;

/// <summary>Validates user-supplied lease names.</summary>
static class UserLeaseName
{
    /// <exception cref="Refusal">The name is invalid.</exception>
    public static string Checked(string name) =>
        name.Length is >= 1 and <= 48 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.') ? name
            : throw Refusal.Invalid($"'{name}' is not a valid lease name: use 1 to 48 letters, digits, '-', '_' and '.'.");
}
