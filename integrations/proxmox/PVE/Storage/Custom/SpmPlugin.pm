# SPDX-License-Identifier: MIT OR Apache-2.0
# The storage type 'spm' for Proxmox VE. A disk is a flat volume whose alias is its Proxmox name; the plugin keeps no state.
package PVE::Storage::Custom::SpmPlugin;

use strict;
use warnings;

use File::Temp ();
use JSON::XS ();
use List::Util qw(any max min);
use PVE::Cluster ();
use PVE::INotify ();
use PVE::Storage::Custom::Spm::Address;
use PVE::Storage::Custom::Spm::Caller;
use PVE::Storage::Custom::Spm::Client;
use PVE::Storage::Custom::Spm::TpmState;
use PVE::Tools ();

use base qw(PVE::Storage::Plugin);

my $NAME = qr/\A(vm-([0-9]+)-[A-Za-z0-9_.-]+\.(qcow2|raw))\z/;
my $SAVED_MEMORY = qr/\Avm-[0-9]+-state-.*\.raw\z/;
my $TPM_STATE_KIB = 4096;
my $IDLE_SECONDS = 30;
my $NEEDS_DEVICE = 'containers and TPM state in the format raw need a file or a block device, which this storage does not provide. '
    . 'Choose another storage, or the format qcow2 for TPM state.';
my $NEEDS_LUN = 'this domain is not on a LUN. Disks in a directory are protected by file locks, which Proxmox VE turns off. '
    . q{Use a domain on a LUN, and move existing disks with 'qm disk move'.};

# Without this, a storage that was added without '--shared 1' would be copied onto itself by a migration.
push @PVE::Storage::Plugin::SHARED_STORAGE, 'spm';

sub api { return max(13, min(15, PVE::Storage::APIVER())) }

sub type { return 'spm' }

# Raw is not offered, or every disk that is moved here from LVM would stay thick. It is still allocated on request.
sub plugindata {
    return { content => [{ images => 1 }, { images => 1 }], format => [{ qcow2 => 1 }, 'qcow2'], 'sensitive-properties' => {} };
}

sub properties {
    my $description = 'API socket of the local ovirt-spm node; /run/spm/api.sock by default.';
    return { 'spm-socket' => { description => $description, type => 'string', pattern => '/.+', maxLength => 107 } };
}

sub options { return { map { $_ => { optional => 1 } } qw(spm-socket nodes disable content shared bwlimit) } }

sub parse_volname {
    my ($class, $volname) = @_;
    my ($name, $vmid, $format) = $volname =~ $NAME or die "'$volname' is not a valid disk name; an example is vm-100-disk-0.qcow2\n";
    return ('images', $name, $vmid, undef, undef, undef, $format);
}

sub activate_storage { return 1 }

# The source of a migration calls this for shared storage, and does not activate its volumes.
sub check_connection {
    my ($class, $storeid, $scfg) = @_;
    my ($vmid, $config) = PVE::Storage::Custom::Spm::Caller::migrating_vm();
    my ($volname) = ($config->{tpmstate0} // '') =~ /(?:\A|[,=])\Q$storeid\E:([^,]+)/ or return 1;
    my $swtpm = PVE::Storage::Custom::Spm::TpmState::running_swtpm(_run_path("$vmid.swtpm.pid")) or return 1;
    my $node = _node($storeid, $scfg);
    my @shared = _shared_offsets($node, $node->call(GET => 'attachments/' . _checked($volname))) or return 1;
    return PVE::Storage::Custom::Spm::TpmState::unshare(_run_path("qsd-$vmid-tpmstate0.fuse"), $swtpm, @shared)
        || $node->fail("cannot write the TPM state: $!. 'spm status' shows whether the pool has space and an SPM.");
}

sub status {
    my ($class, $storeid, $scfg) = @_;
    my $space = _node($storeid, $scfg)->call(GET => 'domain')->{space};
    return ($space->{sizeBytes}, $space->{freeBytes}, $space->{sizeBytes} - $space->{freeBytes}, 1);
}

sub get_identity {
    my ($class, $scfg, $storeid) = @_;
    return _node($storeid, $scfg)->call(GET => 'domain')->{domain};
}

sub list_images {
    my ($class, $storeid, $scfg, $vmid, $vollist) = @_;
    my %wanted = map { $_ => 1 } @{ $vollist // [] };
    my @images;
    for my $volume (grep { _is_ours($_) } @{ _node($storeid, $scfg)->call(GET => 'volumes') }) {
        my ($name, $owner, $format) = $volume->{alias} =~ $NAME;
        next if $vollist ? !$wanted{"$storeid:$name"} : defined $vmid && $owner ne $vmid;
        my ($size, $used) = @{$volume}{qw(virtualSizeBytes allocatedBytes)};
        push @images, { volid => "$storeid:$name", vmid => $owner, format => $format, size => $size, used => $used };
    }
    return \@images;
}

sub volume_size_info {
    my ($class, $scfg, $storeid, $volname) = @_;
    my $volume = _volume(_node($storeid, $scfg), $volname);
    my $format = ($class->parse_volname($volname))[6];
    return wantarray ? ($volume->{virtualSizeBytes}, $format, $volume->{allocatedBytes}, undef) : $volume->{virtualSizeBytes};
}

sub alloc_image {
    my ($class, $storeid, $scfg, $vmid, $format, $name, $kib) = @_;
    my $node = _node($storeid, $scfg);
    $node->fail($NEEDS_LUN) if $node->call(GET => 'domain')->{kind} ne 'block';
    # Only its size tells TPM state from a disk.
    my $is_raw_tpm = $format eq 'raw' && !$name && $kib == $TPM_STATE_KIB;
    $node->fail($NEEDS_DEVICE) if $is_raw_tpm || $format eq 'subvol' || (_guest($vmid)->{type} // '') eq 'lxc';
    $node->fail("the format '$format' is not supported. Use qcow2.") if $format !~ /\A(?:qcow2|raw)\z/;
    $name = $class->_new_name($storeid, $scfg, $vmid, $format, $name);
    $node->call(POST => 'volumes', {
        volume => PVE::Tools::file_read_firstline('/proc/sys/kernel/random/uuid'),
        alias => $name,
        virtualSizeBytes => int($kib * 1024),
        # Zeroing a raw volume for saved memory would outlast the storage lock. A thin one shows no old data either.
        format => $format eq 'raw' && $name !~ $SAVED_MEMORY ? 'raw' : 'cow',
        unique => JSON::XS::true,
        flat => JSON::XS::true,
    });
    return $name;
}

sub free_image {
    my ($class, $storeid, $scfg, $volname) = @_;
    my $node = _node($storeid, $scfg);
    $node->call_if_exists(DELETE => 'volumes/' . _release($node, $volname)->{volume}) if _find($node, $volname);
    return;
}

sub rename_volume {
    my ($class, $scfg, $storeid, $volname, $vmid, $name) = @_;
    my $node = _node($storeid, $scfg);
    _refuse_saved_memory($node, $volname);
    my $volume = _release($node, $volname);
    $name = $class->_new_name($storeid, $scfg, $vmid, _format($volume), $name);
    $node->call(POST => "volumes/$volume->{volume}/changes", { change => 'describe', alias => $name });
    return "$storeid:$name";
}

sub activate_volume {
    my ($class, $storeid, $scfg, $volname, $snapshot, $cache, $hints) = @_;
    my $node = _node($storeid, $scfg);
    my $vmid = ($class->parse_volname($volname))[2];
    my $volume = _volume($node, $volname);
    my $attachment = $node->call(GET => "attachments/$volume->{volume}");
    # Only the start of a VM passes hints. A disk in a directory can still be copied away, unless another host may be using it.
    $node->fail($NEEDS_LUN) if _is_file($attachment) && ($hints || $attachment->{state} eq 'none' && @{ $volume->{activeOn} });
    # If a starting VM belongs to another node, this one is the target of its migration. TPM state is then activated again, without hints.
    my $home = _guest($vmid)->{node};
    my $incoming = ($hints || $attachment->{state} eq 'incoming') && defined $home && $home ne PVE::INotify::nodename();
    if ($incoming && !$hints && _format($volume) eq 'qcow2' && _shared_offsets($node, $attachment)) {
        $node->fail("$volname shares data with a snapshot, and a live migration would corrupt it. "
            . 'Upgrade the plugin on the source host, or migrate the VM offline.');
    }
    _attach($node, $volume, qmp => _run_path("$vmid.qmp"), incoming => $incoming ? JSON::XS::true : JSON::XS::false);
    return 1;
}

sub deactivate_volume {
    my ($class, $storeid, $scfg, $volname) = @_;
    _node($storeid, $scfg)->call_if_exists(DELETE => 'attachments/' . _checked($volname));
    return 1;
}

sub path {
    my ($class, $scfg, $volname, $storeid) = @_;
    my ($type, $name, $vmid) = $class->parse_volname($volname);
    my $node = _node($storeid, $scfg);
    # Proxmox VE also calls this for the owner, and must be able to destroy a VM whose disk is missing.
    my $attachment = $node->call_if_exists(GET => "attachments/$name");
    my $path = $attachment ? _path($node, $name, $attachment) : "/nonexistent/$name";
    return wantarray ? ($path, $vmid, $type) : $path;
}

sub qemu_blockdev_options {
    my ($class, $scfg, $storeid, $volname, $machine, $options) = @_;
    my $node = _node($storeid, $scfg);
    $node->fail('a snapshot cannot be attached to a VM. Clone it.') if $options->{'snapshot-name'};
    my $attachment = $node->call(GET => 'attachments/' . _checked($volname));
    _check_for_guest($node, $volname, $attachment);
    return PVE::Storage::Custom::Spm::Address::tpm_blockdev($attachment) if PVE::Storage::Custom::Spm::Caller::starts_tpm();
    return PVE::Storage::Custom::Spm::Address::blockdev($attachment);
}

sub map_volume {
    my ($class, $storeid, $scfg) = @_;
    return _node($storeid, $scfg)->fail($NEEDS_DEVICE);
}

sub volume_resize {
    my ($class, $scfg, $storeid, $volname, $bytes, $running, $snapshot) = @_;
    my $node = _node($storeid, $scfg);
    $node->fail('a snapshot cannot be resized.') if $snapshot;
    my $volume = $running ? _volume($node, $volname) : _release($node, $volname);
    if ($running) {
        $node->fail("$volname is raw, and cannot grow while its VM runs. Stop the VM first.") if _format($volume) eq 'raw';
        # QEMU resizes the image next. It knows no limits, and would even shrink the disk.
        $node->call(POST => "volumes/$volume->{volume}/refresh", { plannedBytes => int $bytes });
    } elsif (_format($volume) eq 'raw') {
        $node->call(POST => "volumes/$volume->{volume}/extend", { sizeBytes => int $bytes });
    } else {
        $node->call(POST => "volumes/$volume->{volume}/changes", { change => 'resize', virtualSizeBytes => int $bytes });
    }
    return 1;
}

sub volume_qemu_snapshot_method { return 'qemu' }

sub volume_snapshot {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    return _change_snapshot(_node($storeid, $scfg), $volname, '-c', $snapshot);
}

# Proxmox checks all disks of a VM with this before it stops the VM and rolls the first one back.
sub volume_rollback_is_possible {
    my ($class, $scfg, $storeid, $volname) = @_;
    my $node = _node($storeid, $scfg);
    $node->fail("$volname is protected. To allow a rollback, run 'spm disk unprotect $volname'.") if _volume($node, $volname)->{protected};
    return 1;
}

sub volume_snapshot_rollback {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    $class->volume_rollback_is_possible($scfg, $storeid, $volname);
    return _change_snapshot(_node($storeid, $scfg), $volname, '-a', $snapshot);
}

sub volume_snapshot_delete {
    my ($class, $scfg, $storeid, $volname, $snapshot) = @_;
    return _change_snapshot(_node($storeid, $scfg), $volname, '-d', $snapshot);
}

sub volume_has_feature {
    my ($class, $scfg, $feature, $storeid, $volname, $snapshot) = @_;
    my $is_qcow2 = ($class->parse_volname($volname))[6] eq 'qcow2';
    my %has = (snapshot => $is_qcow2, copy => $is_qcow2 || !$snapshot, rename => !$snapshot, sparseinit => $is_qcow2 && !$snapshot);
    return $has{$feature} && $volname !~ $SAVED_MEMORY ? 1 : 0;
}

sub clone_image { die "linked clones are not supported on ovirt-spm storage. Make a full clone.\n" }

# Called for each new disk of a template. Without linked clones, such a disk is like any other.
sub create_base {
    my ($class, $storeid, $scfg, $volname) = @_;
    return _volume(_node($storeid, $scfg), $volname)->{alias};
}

sub _node {
    my ($storeid, $scfg) = @_;
    return PVE::Storage::Custom::Spm::Client->new($storeid // 'spm', $scfg);
}

sub _run_path {
    my ($name) = @_;
    return ($PVE::QemuServer::Helpers::var_run_tmpdir // '/var/run/qemu-server') . "/$name";
}

sub _guest {
    my ($vmid) = @_;
    return (PVE::Cluster::get_vmlist() // {})->{ids}{$vmid} // {};
}

sub _checked {
    my ($volname) = @_;
    return (__PACKAGE__->parse_volname($volname))[1];
}

sub _format {
    my ($volume) = @_;
    return $volume->{format} eq 'raw' ? 'raw' : 'qcow2';
}

# Proxmox VE takes the format from the name, and a wrong one would destroy the image.
sub _is_ours {
    my ($volume) = @_;
    my (undef, undef, $format) = ($volume->{alias} // '') =~ $NAME;
    return $volume->{flat} && $format && ($format eq _format($volume) || $volume->{alias} =~ $SAVED_MEMORY);
}

sub _is_file {
    my ($attachment) = @_;
    return $attachment->{blockdev}{driver} eq 'file';
}

# Earlier releases kept saved memory in raw volumes that were not zeroed, and may hold the data of deleted disks.
sub _refuse_saved_memory {
    my ($node, $volname) = @_;
    $node->fail("$volname holds saved memory, and cannot be used as a disk.") if $volname =~ $SAVED_MEMORY;
    return;
}

sub _check_for_guest {
    my ($node, $volname, $attachment) = @_;
    $node->fail($NEEDS_LUN) if _is_file($attachment);
    return _refuse_saved_memory($node, $volname);
}

sub _shared_offsets {
    my ($node, $attachment) = @_;
    my $read = sub {
        my $copy = File::Temp->new;
        _qemu_img($node, 'convert', '-O', 'raw', PVE::Storage::Custom::Spm::Address::sector_path($attachment, shift), "$copy");
        sysread $copy, my $sector, 512 or $node->fail("cannot read $copy: $!");
        return ($sector =~ /(.*)/s)[0];
    };
    return PVE::Storage::Custom::Spm::TpmState::shared_offsets($read);
}

sub _path {
    my ($node, $volname, $attachment) = @_;
    my $use = PVE::Storage::Custom::Spm::Caller::use_of_path();
    _check_for_guest($node, $volname, $attachment) if $use;
    $node->fail('a live restore or live import needs machine version 10.0 or later. Repeat it without that option.')
        if $use eq 'live-restore';
    return $attachment->{uri} if $attachment->{blockdev}{driver} ne 'nbd';
    return PVE::Storage::Custom::Spm::Address::content_path($attachment) if $volname =~ $SAVED_MEMORY && $attachment->{format} ne 'raw';
    return PVE::Storage::Custom::Spm::Address::path($attachment, $use);
}

# Proxmox VE does not deactivate all that it activates. A task may open the disk hours later; a daemon does so at once, and keeps running.
sub _attach {
    my ($node, $volume, %request) = @_;
    $request{pid} = int $$ if !PVE::RESTEnvironment->can('is_worker') || PVE::RESTEnvironment->is_worker;
    my $call = PVE::Storage::Custom::Spm::Caller::is_ha_worker() ? 'call_until_fenced' : 'call';
    return $node->$call(PUT => "attachments/$volume->{volume}", { %request, idleSeconds => $IDLE_SECONDS });
}

sub _find {
    my ($node, $volname) = @_;
    return $node->call_if_exists(GET => 'volumes/' . _checked($volname));
}

sub _volume {
    my ($node, $volname) = @_;
    my $volume = $node->call(GET => 'volumes/' . _checked($volname));
    return $volume if _is_ours($volume);
    return $node->fail("$volname is not a flat volume of that format. Rename it, and copy it with 'spm volume create --flat --from'.");
}

sub _new_name {
    my ($class, $storeid, $scfg, $vmid, $format, $name) = @_;
    return $class->find_free_diskname($storeid, $scfg, $vmid, $format, 1) if !$name;
    my $node = _node($storeid, $scfg);
    $name .= ".$format" if $name !~ /\.(?:qcow2|raw)\z/;
    my ($owner, $suffix) = ($class->parse_volname($name))[2, 6];
    $vmid ||= $owner;
    $node->fail("the name '$name' must have the form vm-$vmid-NAME.$format.") if $owner ne $vmid || $suffix ne $format;
    $node->fail("$name already exists. Choose another name.") if _find($node, $name);
    return $name;
}

# Detaches a disk from all hosts, and fails if it is open on one. NBD has no locks, so nothing else keeps qemu-img from a guest's disk.
sub _release {
    my ($node, $volname) = @_;
    my $volume = _volume($node, $volname);
    if (@{ $volume->{activeOn} }) {
        $node->fail("$volname is in a directory and may be in use. Stop its VM, and run 'spm volume detach $volname' on that host.")
            if _is_file($node->call(GET => "attachments/$volume->{volume}"));
        _attach($node, $volume);
        $node->call(DELETE => "attachments/$volume->{volume}");
    }
    return $volume;
}

sub _change_snapshot {
    my ($node, $volname, $action, $snapshot) = @_;
    my $volume = _release($node, $volname);
    $node->fail("$volname is raw, and has no snapshots. Move it to the format qcow2.") if _format($volume) eq 'raw';
    my $uri = _attach($node, $volume)->{uri};
    my $done = eval {
        my $info = JSON::XS::decode_json(_qemu_img($node, 'info', '--output=json', '-f', 'qcow2', $uri));
        my $exists = any { $_->{name} eq $snapshot } @{ $info->{snapshots} // [] };
        $node->fail("$volname already has a snapshot '$snapshot'. Choose another name.") if $exists && $action eq '-c';
        $node->fail("$volname has no snapshot '$snapshot'.") if !$exists && $action eq '-a';
        _qemu_img($node, 'snapshot', $action, $snapshot, $uri) if $exists || $action eq '-c';
        1;
    };
    chomp(my $error = $@);
    $node->call(DELETE => "attachments/$volume->{volume}");
    die "$error\n" if !$done;
    return;
}

sub _qemu_img {
    my ($node, @arguments) = @_;
    my ($output, $errors) = ('', '');
    my $status = PVE::Tools::run_command(
        ['qemu-img', @arguments], noerr => 1, outfunc => sub { $output .= shift }, errfunc => sub { $errors .= ' ' . shift });
    return $status == 0 ? $output : $node->fail("qemu-img failed:$errors. 'spm status' shows whether the pool has space and an SPM.");
}

1;
