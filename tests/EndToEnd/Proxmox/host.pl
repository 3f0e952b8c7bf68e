# One Proxmox VE host: runs the calls on its standard input, one JSON array per line, and prints a JSON object for each.
# usage: perl -T -MStandIn|-MRealModules host.pl NODE FOLDER SOCKET
use strict;
use warnings;

use JSON::XS;
use Time::HiRes qw(sleep time);

my ($node, $folder, $socket) = map { /(.*)/ } @ARGV;
%ENV = (PATH => '/usr/bin:/bin');
open my $replies, '>&', \*STDOUT or die "dup: $!\n";
open STDOUT, '>&', \*STDERR or die "dup: $!\n";
$replies->autoflush(1);

our (%guests, %config);
{
    no warnings qw(redefine once);
    *PVE::INotify::nodename = sub { $node };
    *PVE::Cluster::get_vmlist = sub { { ids => \%guests } };
    *PVE::QemuConfig::load_config = sub { \%config };
    $PVE::QemuServer::Helpers::var_run_tmpdir = $folder;
}
my $cfg = configure($socket);
my $machine = 10;

sub drive { return { file => $_[0], interface => $_[2] // 'virtio', index => $_[1] // 0 } }

sub blockdev { return PVE::QemuServer::Blockdev::generate_drive_blockdev($cfg, $_[0], '10.0', {}) }

sub blockdev_arguments {
    my $limits = PVE::QemuServer::Blockdev::generate_throttle_group($_[0]);
    return ('--object', encode_json($limits), '--blockdev', encode_json(blockdev($_[0])));
}

sub drive_option { return PVE::QemuServer::print_drive_commandline_full($cfg, 100, @_) }

sub activate_for_start { return PVE::Storage::activate_volumes($cfg, [@_], undef, PVE::QemuServer::generate_storage_hints({}, 1)) }

# The test guests need a BIOS, so SeaBIOS takes the place of the firmware's code.
sub firmware {
    my ($efi, $tpm) = @_;
    %config = (efidisk0 => $efi, tpmstate0 => "$tpm,version=v2.0");
    activate_for_start($efi, $tpm);
    my ($flash, $flags) = PVE::QemuServer::OVMF::print_ovmf_commandline(
        \%config, $cfg, 100, { arch => 'x86_64', 'machine-version' => "$machine.0" }, sub { $machine >= $_[0] });
    # As for a migration, which skips swtpm_setup: Debian's build tries to delete the FUSE export. swtpm creates the state itself.
    PVE::QemuServer::start_swtpm($cfg, 100, $config{tpmstate0}, 1);
    return [
        (map { s{/usr/share/[\w/-]*OVMF_CODE\.fd}{/usr/share/seabios/bios-256k.bin}r } @$flash), (map { ('-machine', $_) } @$flags),
        '-chardev', "socket,id=tpm,path=$folder/100.swtpm", '-tpmdev', 'emulator,id=tpm,chardev=tpm', '-device', 'tpm-tis,tpmdev=tpm',
    ];
}

sub PVE::HA::LRM::exec_resource_agent { return activate_for_start(@_) }

sub qmp { return PVE::QemuServer::Monitor::mon_cmd(100, @_) }

# The function that Proxmox VE has for this needs its patched QEMU.
sub blockdev_mirror {
    my ($from, $index, $to) = @_;
    my ($old, $new) = map { blockdev(drive($_, $index))->{file} } $from, $to;
    qmp('blockdev-add', %$new);
    my %nodes = (device => "drive-virtio$index", replaces => $old->{'node-name'}, target => $new->{'node-name'});
    return qmp('blockdev-mirror', %nodes, 'job-id' => $nodes{device}, sync => 'full');
}

sub live_move {
    my ($from, $index, $to) = @_;
    my $is_zero = PVE::Storage::volume_has_feature($cfg, 'sparseinit', $to);
    $machine < 10 ? PVE::QemuServer::BlockJob::qemu_drive_mirror(100, "virtio$index", $to, undef, $is_zero) : blockdev_mirror(@_);
    sleep 0.05 until (qmp('query-block-jobs')->[0] // die "the mirror job has failed\n")->{ready};
    qmp('job-complete', id => "drive-virtio$index");
    sleep 0.05 while grep { $_->{status} ne 'concluded' } @{ qmp('query-block-jobs') };
    return;
}

# Any other name is a function of PVE::Storage.
my %calls = (
    own => sub { $guests{ $_[0] } = { node => $_[1], type => $_[2] // 'qemu' } },
    status => sub { PVE::Storage::storage_info($cfg)->{san} },
    list => sub { PVE::Storage::vdisk_list($cfg, 'san', @_)->{san} },
    activate => sub { PVE::Storage::activate_volumes($cfg, [@_]); 1 },
    deactivate => sub { PVE::Storage::deactivate_volumes($cfg, [@_]); 1 },
    start => sub {
        my @volumes = @_;
        activate_for_start(@volumes);
        my @drives = map { drive($volumes[$_], $_) } keys @volumes;
        return [map { $machine < 10 ? ('-drive', drive_option($_)) : blockdev_arguments($_) } @drives];
    },
    ha_start => sub { PVE::HA::LRM::exec_resource_agent(@_); 1 },
    machine => sub { $machine = shift },
    firmware => \&firmware,
    prepare_migration => sub { bless({ node => $_[0], opts => { online => 1 }, rem_ssh => [] }, 'PVE::QemuMigrate')->prepare(100) },
    stop_tpm => sub { PVE::QemuServer::QSD::quit(100) },
    live_restore => sub { drive_option(drive($_[0]), 'backup') },
    qmp => sub { qmp($_[0], %{ $_[1] // {} }) },
    live_snapshot => sub {
        my $drive = drive($_[0], 0, $_[2]);
        PVE::QemuServer::qemu_volume_snapshot(100, "drive-$drive->{interface}0", $cfg, $drive, $_[1]);
    },
    live_resize => sub { PVE::QemuServer::Blockdev::resize(100, 'drive-virtio0', $cfg, @_) },
    live_move => \&live_move,
    convert => sub { PVE::QemuServer::QemuImage::convert($_[0], $_[1], 1, { snapname => $_[2] }) },
);

while (my $line = <STDIN>) {
    my ($name, @arguments) = @{ decode_json(($line =~ /(.*)/)[0]) };
    my ($log, $began) = ('', time);
    local $SIG{__WARN__} = sub { $log .= shift };
    my $value = eval { $calls{$name} ? $calls{$name}->(@arguments) : PVE::Storage->can($name)->($cfg, @arguments) };
    print {$replies} encode_json({ value => $value, log => $log || "$@", seconds => time - $began }), "\n";
}
