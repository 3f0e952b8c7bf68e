using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Ovirt;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>One VM in the output of <c>spm ovirt</c>.</summary>
/// <param name="State"><c>ready</c>, <c>refused</c>, <c>skipped</c>, <c>present</c>, <c>imported</c> or <c>running</c>.</param>
sealed record VmReport(
    string Name, Guid Uuid, string State, IReadOnlyList<VmReport.Disk> Disks, IReadOnlyList<string> Networks,
    IReadOnlyList<string> Problems, IReadOnlyList<string> Notes)
{
    public const string Ready = "ready", Refused = "refused", Skipped = "skipped", Present = "present", Imported = "imported",
        Running = "running";

    public static VmReport Of(VmReview review, DiskNames names, string? state = null) => new(
        review.Name, review.Id, state ?? (review.Problems is [] ? Ready : Refused),
        [
            .. from disk in review.Vm?.Disks ?? []
               let found = review.Disks.Find(located => located.Disk == disk)
               select new Disk(
                   names.Of(disk), disk.Image, found?.Domain ?? disk.Domain, found?.Chain[0].Slot?.CapacityBytes, found?.Chain.Count - 1),
        ],
        [.. (review.Vm?.ItemsOf(OvirtVm.Nic) ?? []).Select(nic => nic.Field("Connection")).Except([""])],
        [.. review.Problems.Distinct()], [.. review.Notes.Distinct()]);

    public override string ToString()
    {
        IEnumerable<string> details =
        [
            .. Disks.Select(disk => $"disk     {disk}"), .. Networks.Select(network => $"network  {network}"),
            .. Notes.Select(note => $"note     {note}"), .. Problems.Select(problem => $"problem  {problem}"),
        ];
        return string.Join("\n  ", details.Prepend($"{Name} ({Uuid}): {State}").Select(line => PlainText.Line(line)));
    }

    /// <param name="VirtualSizeBytes">Null if the disk was not found.</param>
    public sealed record Disk(string Name, Guid Image, Guid? Domain, long? VirtualSizeBytes, int? Snapshots)
    {
        public override string ToString() => Name + (VirtualSizeBytes is { } bytes ? $", {SizeText.Format(bytes)}" : "")
            + Snapshots switch { 1 => ", 1 snapshot", > 1 => $", {Snapshots} snapshots", _ => "" }
            + (Domain is null ? "" : $", in domain {Domain}");
    }
}
