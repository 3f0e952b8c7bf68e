using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Guests.Control;

/// <summary>H31: tells a command whether this host could run a guest.</summary>
sealed class GuestAdmission(LiveHost host, DiskSources sources, HostRoom room, GuestFit fit)
{
    string Self => host.Membership.Identity.Name;

    public HostLoadReply Load() => room.Load();

    public async Task<HostLoadReply> LoadForAsync(RegisteredGuest guest)
    {
        var load = room.Load();
        return load with { Lack = load.HasLibvirt ? await LackAsync(guest) : "its libvirt is not running" };
    }

    /// <summary>H24: a start by a user who is not an admin needs what a restart needs.</summary>
    public async Task RequireAsync(RegisteredGuest guest)
    {
        var (load, memory) = (await LoadForAsync(guest), GuestMemory.Of(guest.Definition));
        var hasRoom = guest.Valid.Host == Self || memory.Bytes <= (memory.IsHuge ? load.FreeHugeBytes : load.FreeBytes);
        if ((load.Objection ?? load.Lack ?? (hasRoom ? null : HostRoom.TooLittle(memory))) is { } why)
        {
            throw new Refusal(RefusalCode.Denied, $"only an admin can start guest '{guest.Name}' on '{Self}', because {why}.");
        }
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
