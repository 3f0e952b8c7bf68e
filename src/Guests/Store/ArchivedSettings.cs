namespace OvirtSpm.Guests.Store;

/// <summary>The settings of a guest's record that its XML does not have.</summary>
sealed record ArchivedSettings(IReadOnlyList<string>? Hosts, string? DeviceHost, int? Order, bool StartsAtBoot)
{
    public static ArchivedSettings Of(GuestRecord record) =>
        new(record.Hosts, AllowedHosts.Bind(record, record.Host).DeviceHost, record.Order, record.StartsAtBoot);

    /// <summary>H32: a copy has the directories and devices of its original, but must not start by itself.</summary>
    public ArchivedSettings ForCopy() => this with { Order = null, StartsAtBoot = false };

    public bool IsValid() => Order is null or >= 0 and <= GuestSettingsRequest.HighestOrder && Hosts?.Any(string.IsNullOrEmpty) != true;

    public GuestRecord ApplyTo(GuestRecord record) =>
        record with { Hosts = Hosts, DeviceHost = DeviceHost, Order = Order, StartsAtBoot = StartsAtBoot };
}
