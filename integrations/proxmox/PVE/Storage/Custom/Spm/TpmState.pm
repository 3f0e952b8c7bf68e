# SPDX-License-Identifier: MIT OR Apache-2.0
# Keeps a live migration from corrupting TPM state that has snapshots.
#
# The target's storage daemon opens the image before the switchover, and never rereads its tables. The source writes the state once more
# at the switchover. If that copied a cluster of a snapshot, the target would copy it again, and free it although the snapshot needs it.
package PVE::Storage::Custom::Spm::TpmState;

use strict;
use warnings;

use IO::Handle;
use List::Util qw(all);
use PVE::Tools ();
use Time::HiRes ();

# Of qcow2. An L1 or L2 entry has the flag 'copied' if no snapshot refers to its cluster.
my ($CLUSTER_BYTES, $OFFSET_MASK, $COPIED) = (1 << 16, (1 << 56) - 512, 1 << 63);

# The offsets of the shared clusters in the first 4 MiB of the disk. The argument returns the 512 bytes at an offset of the image file.
sub shared_offsets {
    my ($read) = @_;
    my ($l1_offset, $snapshots) = unpack '@40 Q> @60 N', $read->(0);
    my $l2_offset = $snapshots ? $OFFSET_MASK & unpack 'Q>', $read->($l1_offset) : 0;
    my @entries = $l2_offset ? unpack 'Q>*', $read->($l2_offset) : ();
    return map { $_ * $CLUSTER_BYTES } grep { ($entries[$_] & $OFFSET_MASK) && !($entries[$_] & $COPIED) } keys @entries;
}

# Rewrites a byte of each cluster through the daemon's FUSE export, while swtpm is stopped. Returns false and sets $! if that fails.
# There must be one write at a time: the export mixes up the data of concurrent ones.
sub unshare {
    my ($export, $swtpm, @offsets) = @_;
    open my $file, '+<', $export or return 0;
    my $done = _while_stopped($swtpm, sub { all { _rewrite($file, $_) } @offsets });
    return $done && $file->sync && close $file;
}

# The id of the process in a pid file, if that is a running swtpm.
sub running_swtpm {
    my ($pid_file) = @_;
    my ($pid) = (PVE::Tools::file_read_firstline($pid_file) // '') =~ /\A([1-9][0-9]*)/ or return;
    return _state($pid) ? $pid : undef;
}

sub _state {
    my ($pid) = @_;
    return (PVE::Tools::file_read_firstline("/proc/$pid/stat") // '') =~ /\(swtpm\) ([^Z])/ ? $1 : '';
}

sub _while_stopped {
    my ($pid, $work) = @_;
    # Stopping the task raises an exception.
    my $done = eval {
        kill STOP => $pid;
        Time::HiRes::sleep(0.005) while _state($pid) =~ /[RSD]/;
        $work->();
    };
    kill CONT => $pid;
    chomp(my $error = $@);
    die "$error\n" if $error;
    return $done;
}

sub _rewrite {
    my ($file, $offset) = @_;
    my $byte;
    return sysseek($file, $offset, 0) && sysread($file, $byte, 1) && sysseek($file, $offset, 0) && syswrite $file, $byte;
}

1;
