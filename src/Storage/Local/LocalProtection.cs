using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>The <see cref="ProtectionLabel"/> of a local volume.</summary>
static class LocalProtection
{
    public static VolumeNotes Set(VolumeNotes notes, bool isOn) => isOn && notes.Resets
        ? throw Refusal.Conflict($"{LocalDescription.Called(notes)} cannot be both protected and reset on each activation. "
            + $"Run 'spm volume set {Shell.Word(notes.Name)} --reset off' or 'spm disk unprotect {Shell.Name(notes.Name)}' first.")
        : ProtectionLabel.IsIn(notes.Description) == isOn ? notes
        : notes with { Description = ProtectionLabel.Set(LocalDescription.SlotOf(notes, Guid.Empty).Description, isOn) };
}
