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

sub main::configure {
    no warnings qw(redefine once);
    *PVE::QemuConfig::assert_config_exists_on_node = sub { };
    $storage = PVE::Storage::Plugin->parse_config('storage.cfg', "spm: san\n\tspm-socket $_[0]\n");
    delete $storage->{ids}{local};
    return $storage;
}

1;
