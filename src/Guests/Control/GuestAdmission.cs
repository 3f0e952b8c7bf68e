using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Guests.Control;

/// <summary>H31: tells a command whether this host could run a guest.</summary>
sealed class GuestAdmission(LiveHost host, DiskSources sources, LocalDefinitions local, GuestFolder folder, HostRoom room, GuestFit fit)
{
    string Self => host.Membership.Identity.Name;

    public HostLoadReply Load() => room.Load();

    public async Task<HostLoadReply> LoadForAsync(RegisteredGuest guest)
    {
        var load = room.Load();
        if (!load.HasLibvirt)
        {
            return load with { Lack = "its libvirt is not running" };
        }
        var admitsOperator = load.Objection is not null && WhyClosed() is null && await local.HasDefinitionOfAsync(guest);
        return load with { Lack = await LackAsync(guest), AdmitsOperator = admitsOperator ? true : null };
    }

    /// <summary>H24: a start by a user who is not an admin needs what a restart needs, unless libvirt has the definition.</summary>
    public async Task RequireAsync(RegisteredGuest guest)
    {
        var (load, memory) = (await LoadForAsync(guest), GuestMemory.Of(guest.Definition));
        var hasRoom = guest.Valid.Host == Self || memory.Bytes <= (memory.IsHuge ? load.FreeHugeBytes : load.FreeBytes);
        var objection = load.AdmitsOperator == true ? null : load.Objection;
        if (objection is not null && load.HasLibvirt)
        {
            objection = WhyClosed() ?? $"its libvirt lacks the guest's present definition, and {objection}. Try --on auto";
        }
        if ((objection ?? load.Lack ?? (hasRoom ? null : HostRoom.TooLittle(memory))) is { } why)
        {
            throw new Refusal(RefusalCode.Denied, $"only an admin can start guest '{guest.Name}' on '{Self}', because {why}.");
        }
    }

    /// <returns>Why no operator may start a guest here, whatever <c>restartGuests</c> says; null if there is no such reason.</returns>
    string? WhyClosed()
    {
        if (host.Membership.Preferences.Maintenance)
        {
            return "it is in maintenance mode";
        }
        return folder.Manager is { } manager ? $"{manager} manages its guests" : null;
    }

    async Task<string?> LackAsync(RegisteredGuest guest)
    {
        if (AllowedHosts.WhyNot(guest, Self) is not null)
        {
            return "it is not among the guest's hosts";
        }
        if (await sources.TryRenderAsync(guest.Definition) is null)
        {
            return "a disk of the guest is in none of its domains";
        }
        return await fit.WhyNotAsync(guest.Definition, isLastHost: guest.Valid.Host == Self);
    }
}
