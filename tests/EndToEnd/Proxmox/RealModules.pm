# Loads Proxmox VE's own modules from checkouts in @INC, without its cluster file system and its compiled libraries.
package RealModules;

use strict;
use warnings;

BEGIN {
    $INC{'PVE/Cluster.pm'} = __FILE__;
    push @INC, sub { $_[1] =~ m{\A((?:PVE|Proxmox)/.*)\.pm\z} ? \('package ' . $1 =~ s{/}{::}gr . '; sub import {} 1;') : () };
}

my $storage;

package PVE::Cluster {
    use Exporter 'import';
    BEGIN { our @EXPORT_OK = qw(cfs_register_file cfs_read_file cfs_write_file cfs_lock_file) }
    sub check_cfs_is_mounted { }
    sub cfs_register_file { }
    sub cfs_read_file { $_[0] eq 'storage.cfg' ? $storage : {} }
    sub cfs_lock_storage { my (undef, undef, $work, @arguments) = @_; scalar eval { $work->(@arguments) } }
}

use PVE::Storage;
use PVE::QemuServer;
use PVE::QemuMigrate;

sub main::configure {
    no warnings qw(redefine once);
    *PVE::QemuConfig::assert_config_exists_on_node = sub { };
    *PVE::RESTEnvironment::is_worker = sub { 1 };
    *PVE::QemuServer::Helpers::kvm_user_version = sub { '10.0.0' };
    *PVE::QemuServer::OVMF::file_exists = *PVE::QemuServer::OVMF::file_get_size = sub { 1 };
    *PVE::QemuConfig::cleanup_fleecing_images = *PVE::QemuServer::DBusVMState::qemu_del_dbus_vmstate = sub { };
    *PVE::QemuServer::Machine::qemu_machine_pxe = sub { };
    *PVE::QemuMigrate::Helpers::check_local_resources = sub { ([], {}, {}) };
    *PVE::ReplicationConfig::new = sub { bless { ids => {} }, shift };
    # Debian's QEMU has no filter 'zeroinit'; blkdebug opens the rest of the path in the same way. host.pl completes the job.
    *PVE::QemuServer::BlockJob::mon_cmd = sub { PVE::QemuServer::Monitor::mon_cmd(map { /\Azeroinit:(.*)/ ? "blkdebug::$1" : $_ } @_) };
    *PVE::QemuServer::BlockJob::monitor = sub { };
    system('mount', '--bind', $PVE::QemuServer::Helpers::var_run_tmpdir, '/run/qemu-server') == 0 or die "no /run/qemu-server\n";
    $storage = PVE::Storage::Plugin->parse_config('storage.cfg', "spm: san\n\tspm-socket $_[0]\n");
    delete $storage->{ids}{local};
    return $storage;
}

1;
