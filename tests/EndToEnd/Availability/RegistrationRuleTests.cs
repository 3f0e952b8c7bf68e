namespace OvirtSpm.EndToEnd.Availability;

/// <summary>What the model in <c>Guests.Tests</c> scripts or lacks: libvirt's checks, its hook, hot-plugging and a second domain.</summary>
[Trait("suite", "libvirt")]
public sealed class RegistrationRuleTests
{
    [Fact(Explicit = true)]
    public async Task H16_libvirt_checks_a_file_and_H10_an_old_definition_or_an_unplugged_disk_starts_no_second_run()
    {
        await using var rack = await Rack.StartAsync(agent: null);
        var (a, b) = (rack.A, rack.B);
        await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios, then: """
            virsh dumpxml vm | sed '/<disk/,/<.disk>/d' >$RACK/old.xml
            virt-xml vm --edit --disk target.bus=scsi,target.dev=sda,xpath.delete=./address
            virt-xml vm --add-device --controller scsi,model=virtio-scsi
            spm guest register vm; virsh start vm
            sed s/32768/65536/ /var/lib/spm/guests/vm.xml >$RACK/more.xml; sed s/KiB/Gigs/ $RACK/more.xml >$RACK/typo.xml
            """);
        await b.RefusedAsync("spm guest register vm --file $RACK/typo.xml", "libvirt rejects", "Gigs");
        await b.DoAsync("spm guest register vm --file $RACK/more.xml; [ -z \"$(virsh list --all --name)\" ]");
        await b.DoAsync("tar -xOf /var/lib/spm/guests/kept/vm.*.tar domain.xml | grep 32768");
        await b.RefusedAsync("virsh create $RACK/old.xml", "could run twice", "spm guest start vm");

        await a.UntilAsync("spm guest list | grep 'vm .*running'");
        await a.DoAsync("virsh detach-disk vm sda --live");
        await a.UntilAsync("! spm guest list --json | grep '\"volume\"'");
        await b.RefusedAsync("spm guest start vm", "is using it there");
        await a.DoAsync("spm volume create data --size 8M; spm guest attach vm data");
        await a.UntilAsync($"[ $({RackHost.Get}/status | grep -o '\"readOnly\"' | wc -l) = 1 ]");
        await b.RefusedAsync("spm guest start vm", "'data'", "is using it there");
    }

    [Fact(Explicit = true)]
    public async Task H15_moves_and_a_detach_heed_a_guest_in_another_domain_and_their_advice_works()
    {
        await using var rack = await Rack.StartAsync(agent: null, next: "file");
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios);
        await a.DoAsync("virsh managedsave vm");
        await b.RefusedAsync("spm disk move vm-disk --to-domain next", "saved on 'hosta'", "'spm guest discard-memory vm'");
        await a.DoAsync("virsh start vm");
        await guest.RunsOnAsync(a);
        await a.DoAsync("spm disk move vm-disk --to-domain next");

        // The run's disk is in another domain than the record.
        await b.RefusedAsync("spm guest detach vm vm-disk", "has not released vda", "removed from its definition");
        await a.DoAsync("""
            spm volume create other --size 8M --domain main; spm volume activate other --print libvirt >$RACK/other.xml
            spm volume deactivate other; virsh attach-device vm $RACK/other.xml --config; spm guest register vm
            """);
        await b.RefusedAsync("spm guest start vm", "may still run on 'hosta'");
        await b.RefusedAsync("spm guest unregister vm", "Run the command there");
        await a.PowerAsync("off");
        await b.UntilAsync("spm guest start vm");

        await b.DoAsync("virsh destroy vm; spm disk move other --to-domain next");
        Assert.Equal("", await b.DoAsync("spm guest start vm 2>&1 >/dev/null; virsh -q destroy vm"));
        await b.RefusedAsync("spm domain detach main --home next", "spm volume move vm.guest --to-domain");
        await b.DoAsync("spm volume move vm.guest --to-domain next; spm backup create other --auto --to $RACK/backup");
        await b.RefusedAsync("spm guest restore $RACK/backup vm", "--in-place");
        await b.DoAsync("spm guest unregister vm; virsh undefine vm --keep-nvram --keep-tpm");
        await b.DoAsync("spm guest restore $RACK/backup vm; virsh start vm");
    }
}
