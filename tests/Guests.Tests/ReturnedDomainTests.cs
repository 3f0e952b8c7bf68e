using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>A second domain has returned with another record of the guest, on hosts that have never detached it.</summary>
public sealed class ReturnedDomainTests : IDisposable
{
    readonly GuestSite site = new();

    public ReturnedDomainTests()
    {
        A.Libvirt.Define(site.Render(A, DomainXml.Parse(Xml("first", Disks[0]))));
        Array.ForEach(FilesOf(A), file => ScriptedLibvirt.Write(file, "old"));
        site.Step(A, new Register("vm"));
    }

    GuestHost A => site.World.Source;

    GuestHost B => site.World.Spm;

    public void Dispose() => site.Dispose();

    [Fact]
    public void A_double_that_a_start_has_seen_still_counts_when_its_domain_is_silent()
    {
        A.OtherDomain = Returned;
        Assert.Contains("registered in several domains", Assert.Throws<Refusal>(() => site.Start(A)).Message);

        A.OtherDomain = _ => throw Refusal.Unavailable("no answer.");
        Assert.Contains("does not respond", Assert.Throws<Refusal>(() => site.Start(A)).Message);
        Assert.Contains("does not respond", Assert.Throws<Refusal>(() => UnregisterHere(A)).Message);

        A.OtherDomain = null;
        Assert.Equal(DefinitionReply.Running, site.Start(A).State);
    }

    [Fact]
    public void A_host_forgets_a_removed_double_without_starting_the_guest()
    {
        A.OtherDomain = Returned;
        Assert.Throws<Refusal>(() => site.Start(A));
        A.OtherDomain = _ => new();

        site.Wait(31);

        A.OtherDomain = _ => throw Refusal.Unavailable("no answer.");
        Assert.Equal(DefinitionReply.Running, site.Start(A).State);
    }

    [Theory]
    [InlineData("")]
    [InlineData("<commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'><arg value='-qmp'/></commandline>")]
    public void An_unregistered_guest_does_not_start_on_a_marked_disk_until_its_double_is_gone(string monitor)
    {
        var plain = $"<domain><name>plain</name><uuid>{Guid.AllBitsSet}</uuid><devices>{DiskXml("vda", Disks[1])}</devices></domain>";
        var xml = $"{site.Render(A, DomainXml.Parse(plain)).Root}".Replace("</domain>", $"{monitor}</domain>");
        DefinitionStep? query = null;
        new Runs.DoubleMarks(A.Folder.Location).Add(Guid.Parse(Disks[1]));

        var twin = new DiskSourceReply("vda", $"<disk><source image='{GuestWorld.Disk}' alias='db'/></disk>", "");
        A.OtherDomain = step => new(Disks: (query = step) is Sources ? [twin] : null);
        Assert.Contains("is in several domains", Assert.Throws<Refusal>(() => site.Hook(A, "prepare", xml)).Message);
        Assert.Single(site.Step(B, query!).Disks!);
        A.OtherDomain = _ => throw Refusal.Unavailable("no answer.");
        Assert.Contains("does not respond", Assert.Throws<Refusal>(() => site.Hook(A, "prepare", xml)).Message);

        A.OtherDomain = _ => new();
        site.Wait(31);
        A.OtherDomain = _ => throw Refusal.Unavailable("no answer.");
        Assert.Null(site.Hook(A, "prepare", xml).Next);
    }

    [Fact]
    public void A_refused_start_does_not_save_the_files_of_an_interrupted_run()
    {
        site.Start(A);
        site.Fence(A);
        var stored = site.Stored()!.Sequence;
        ScriptedLibvirt.Write(FilesOf(A)[0], "changed");
        A.OtherDomain = Returned;

        Assert.Throws<Refusal>(() => site.Boot(A, DefinedOn(A)!));

        Assert.Equal(stored, site.Stored()!.Sequence);
    }

    [Fact]
    public void The_record_that_the_guest_runs_from_is_removed_only_after_it_has_stopped()
    {
        site.Start(A);
        (A.OtherDomain, B.OtherDomain) = (Returned, Returned);

        Assert.Contains("Run the command there", Assert.Throws<Refusal>(() => UnregisterHere(B)).Message);
        Assert.Contains("runs from the record", Assert.Throws<Refusal>(() => UnregisterHere(A)).Message);

        site.Stop(A);
        Assert.Contains("stays registered", Assert.Single(UnregisterHere(A).Warnings!));
    }

    [Fact]
    public void The_outdated_record_does_not_end_the_run_of_the_current_one()
    {
        site.Start(A);
        var file = $".{Uuid}.run";
        A.Folder.Write(file, A.Folder.Read(file)!.Replace($"{site.Stored()!.Run}", $"{Guid.AllBitsSet}"));
        A.OtherDomain = Returned;

        site.Stop(A);

        Assert.Contains("registered in several domains", Assert.Throws<Refusal>(() => site.Step(A, new End("vm"))).Message);
    }

    [Fact]
    public void A_change_that_names_no_domain_reaches_neither_record()
    {
        var stored = site.Stored()!.Sequence;
        A.OtherDomain = Returned;

        DefinitionStep[] steps = [new Register("vm"), new Unregister("vm"), new SetDisk("vm", ["vda"])];
        Assert.All(steps, step => Assert.Contains("--domain DOMAIN", Assert.Throws<Refusal>(() => site.Step(A, step)).Message));

        Assert.Equal(stored, site.Stored()!.Sequence);
    }

    DefinitionReply UnregisterHere(GuestHost host) => site.Step(host, new Unregister("vm") { Direct = true }).Guest!;

    static DefinitionStepReply Returned(DefinitionStep step) =>
        new(step is Find ? new("vm", Guid.Parse(Uuid), "", DefinitionReply.Stopped, null, null, []) : null);
}
