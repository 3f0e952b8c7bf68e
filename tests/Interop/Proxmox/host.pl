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

our %guests;
{
    no warnings qw(redefine once);
    *PVE::INotify::nodename = sub { $node };
    *PVE::Cluster::get_vmlist = sub { { ids => \%guests } };
    $PVE::QemuServer::Helpers::var_run_tmpdir = $folder;
}
my $cfg = configure($socket);

sub drive { return { file => $_[0], interface => 'virtio', index => $_[1] // 0 } }

sub blockdev { return PVE::QemuServer::Blockdev::generate_drive_blockdev($cfg, $_[0], '10.0', {}) }

sub qmp { return PVE::QemuServer::Monitor::mon_cmd(100, @_) }

# The function that Proxmox VE has for this needs its patched QEMU.
sub live_move {
    my ($from, $index, $to) = @_;
    my ($old, $new) = map { blockdev(drive($_, $index))->{file} } $from, $to;
    qmp('blockdev-add', %$new);
    my %nodes = (device => "drive-virtio$index", replaces => $old->{'node-name'}, target => $new->{'node-name'});
    qmp('blockdev-mirror', %nodes, 'job-id' => 'move', sync => 'full');
    sleep 0.05 until qmp('query-block-jobs')->[0]{ready};
    qmp('job-complete', id => 'move');
    sleep 0.05 while @{ qmp('query-block-jobs') };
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
        PVE::Storage::activate_volumes($cfg, \@volumes, undef, PVE::QemuServer::generate_storage_hints({}, 1));
        return [map { (
            '-object', encode_json(PVE::QemuServer::Blockdev::generate_throttle_group($_)),
            '-blockdev', encode_json(blockdev($_))
        ) } map { drive($volumes[$_], $_) } keys @volumes];
    },
    qmp => sub { qmp($_[0], %{ $_[1] // {} }) },
    live_snapshot => sub { PVE::QemuServer::qemu_volume_snapshot(100, 'drive-virtio0', $cfg, drive($_[0]), $_[1]) },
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
