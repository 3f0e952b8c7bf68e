# The parts of Proxmox VE that the plugin and host.pl call, reduced to one storage named 'san'.
package StandIn;

use strict;
use warnings;

use IO::Socket::UNIX;
use IPC::Open3;
use JSON::XS;
use List::Util qw(first);
use Time::HiRes ();

BEGIN { $INC{"PVE/$_.pm"} = __FILE__ for qw(Cluster INotify Tools Storage/Plugin) }

my $plugin = 'PVE::Storage::Custom::SpmPlugin';
my $cfg;

sub main::configure {
    require PVE::Storage::Custom::SpmPlugin;
    return $cfg = { 'spm-socket' => $_[0] };
}

sub name { return $_[0] =~ s/\Asan://r }

sub id { return "$_[0]{interface}$_[0]{index}" }

sub run_path { return "$PVE::QemuServer::Helpers::var_run_tmpdir/$_[0]" }

sub format_of { return $_[0] =~ s/.*\.//r }

sub PVE::Storage::Plugin::find_free_diskname {
    my (undef, undef, undef, $vmid, $format) = @_;
    my %taken = map { name($_->{volid}) => 1 } @{ $plugin->list_images('san', $cfg, $vmid) };
    return first { !$taken{$_} } map { "vm-$vmid-disk-$_.$format" } 0 .. 99;
}

sub PVE::Tools::file_read_firstline {
    open my $file, '<', $_[0] or return;
    return <$file> =~ s/\n//r;
}

sub PVE::Tools::run_command {
    my ($command, %options) = @_;
    my $pid = open3(my $input, my $output, my $errors = IO::Handle->new, @$command);
    $options{outfunc}->($_) for <$output>;
    $options{errfunc}->($_) for <$errors>;
    waitpid $pid, 0;
    return $?;
}

for my $method (qw(volume_size_info volume_resize volume_snapshot volume_snapshot_rollback volume_snapshot_delete rename_volume)) {
    no strict 'refs';
    *{"PVE::Storage::$method"} = sub { $plugin->$method($cfg, 'san', name($_[1]), @_[2 .. $#_]) };
}

sub PVE::Storage::vdisk_alloc { return 'san:' . $plugin->alloc_image('san', $cfg, @_[2 .. 5]) }
sub PVE::Storage::vdisk_free { return $plugin->free_image('san', $cfg, name($_[1])) }
sub PVE::Storage::vdisk_create_base { return 'san:' . $plugin->create_base('san', $cfg, name($_[1])) }
sub PVE::Storage::vdisk_list { return { san => $plugin->list_images('san', $cfg, $_[2]) } }
sub PVE::Storage::map_volume { return $plugin->map_volume('san', $cfg, name($_[1])) }
sub PVE::Storage::path { return scalar $plugin->path($cfg, name($_[1]), 'san') }
sub PVE::Storage::volume_has_feature { return $plugin->volume_has_feature($cfg, $_[1], 'san', name($_[2]), $_[3]) }
sub PVE::Storage::activate_volumes { return map { $plugin->activate_volume('san', $cfg, name($_), $_[2], {}, $_[3]) } @{ $_[1] } }
sub PVE::Storage::deactivate_volumes { return map { $plugin->deactivate_volume('san', $cfg, name($_)) } @{ $_[1] } }

sub PVE::Storage::storage_info {
    my %info = (shared => scalar grep { $_ eq $plugin->type } @PVE::Storage::Plugin::SHARED_STORAGE);
    @info{qw(total avail used active)} = $plugin->status('san', $cfg);
    return { san => \%info };
}

sub PVE::QemuServer::generate_storage_hints { return {} }

sub PVE::QemuServer::Blockdev::generate_throttle_group { return { 'qom-type' => 'throttle-group', id => 'limits-' . id($_[0]) } }

sub PVE::QemuServer::Blockdev::generate_drive_blockdev {
    my ($volid, $id) = ($_[1]{file}, id($_[1]));
    my $file = $plugin->qemu_blockdev_options($cfg, 'san', name($volid), $_[2], {});
    my $image = { driver => format_of($volid), 'node-name' => name($volid), 'detect-zeroes' => 'on', file => $file };
    return { driver => 'throttle', 'node-name' => "drive-$id", 'throttle-group' => "limits-$id", file => $image };
}

sub PVE::QemuServer::print_drive_commandline_full {
    my $drive = $_[2];
    return sprintf 'file=%s,if=none,id=drive-%s,format=%s', PVE::Storage::path($cfg, $drive->{file}), id($drive), format_of($drive->{file});
}

sub PVE::QemuServer::BlockJob::qemu_drive_mirror {
    my ($vmid, $id, $to, undef, $is_zero) = @_;
    my $target = ($is_zero ? 'blkdebug::' : '') . PVE::Storage::path($cfg, $to);
    return qmp($vmid, 'drive-mirror', device => "drive-$id", target => $target, format => 'qcow2', mode => 'existing', sync => 'full');
}

sub PVE::QemuServer::OVMF::print_ovmf_commandline {
    my ($volid, $is_modern) = ($_[0]{efidisk0}, $_[4]->(10, 0, 0));
    my @code = ('-drive', 'if=pflash,unit=0,format=raw,readonly=on,file=/usr/share/OVMF_CODE.fd');
    return [@code, '-drive', 'if=pflash,unit=1,id=drive-efidisk0,format=qcow2,file=' . PVE::Storage::path($cfg, $volid)] if !$is_modern;
    return ([@code, main::blockdev_arguments(main::drive($volid, 0, 'efidisk'))], ['pflash1=drive-efidisk0']);
}

sub PVE::QemuServer::start_swtpm {
    my ($volid) = split /,/, $_[2];
    my ($state, $control) = map { run_path($_) } 'qsd-100-tpmstate0.fuse', '100.swtpm';
    PVE::Storage::activate_volumes($cfg, [$volid]);
    system 'touch', $state;
    system(
        'qemu-storage-daemon', '--daemonize', '--pidfile', run_path('qsd-100.pid'),
        main::blockdev_arguments(main::drive($volid, 0, 'tpmstate')),
        '--chardev', 'socket,id=qmp,server=on,wait=off,path=' . run_path('qsd.qmp'), '--monitor', 'chardev=qmp',
        '--export', "fuse,id=tpm,node-name=drive-tpmstate0,writable=on,allow-other=off,mountpoint=$state"
    ) == 0 or die "no storage daemon\n";
    return system(
        qw(swtpm socket --tpm2 --terminate --daemon --tpmstate), "backend-uri=file://$state",
        '--ctrl', "type=unixio,path=$control", '--pid', "file=$control.pid"
    ) == 0 || die "no swtpm\n";
}

sub PVE::QemuMigrate::prepare {
    $_[0]{vmconf} = PVE::QemuConfig->load_config($_[1]);
    return $plugin->check_connection('san', $cfg);
}

sub PVE::QemuServer::QSD::quit {
    qmp('qsd', 'quit');
    Time::HiRes::sleep(0.05) while -e run_path('qsd-100.pid');
    return;
}

# Like Proxmox VE, it connects for each command and fails on a reply that was meant for another client.
sub qmp {
    my ($vmid, $command, %arguments) = @_;
    my $socket = IO::Socket::UNIX->new(run_path("$vmid.qmp")) or die "QMP: $!\n";
    my $reply;
    for my $request ({ execute => 'qmp_capabilities' }, { execute => $command, arguments => \%arguments }) {
        print {$socket} encode_json({ %$request, id => 'manager' });
        do { $reply = decode_json(<$socket> // die "QMP: no reply\n") } while $reply->{QMP} || $reply->{event};
        die 'QMP: ', encode_json($reply), "\n" if $reply->{error} || $reply->{id} ne 'manager';
    }
    return $reply->{return};
}

sub PVE::QemuServer::Monitor::mon_cmd { return qmp(@_) }

sub PVE::QemuServer::qemu_volume_snapshot {
    return qmp($_[1] =~ /tpm/ ? 'qsd' : $_[0], 'blockdev-snapshot-internal-sync', device => $_[1], name => $_[4]);
}

sub PVE::QemuServer::Blockdev::resize {
    my ($vmid, $node, undef, $volid, $bytes) = @_;
    PVE::Storage::volume_resize($cfg, $volid, $bytes, 1);
    return qmp($vmid, 'block_resize', 'node-name' => $node, size => $bytes);
}

sub PVE::QemuServer::QemuImage::convert {
    my ($from, $to, undef, $options) = @_;
    PVE::Storage::activate_volumes($cfg, [grep { /\Asan:/ } $from]);
    my @snapshot = map { ('-l', "snapshot.name=$_") } grep { defined } $options->{snapname};
    my @paths = map { /\Asan:/ ? PVE::Storage::path($cfg, $_) : $_ } $from, $to;
    return system('qemu-img', 'convert', '-n', @snapshot, '-f', format_of($from), '-O', format_of($to), @paths) == 0 || die "no copy\n";
}

1;
