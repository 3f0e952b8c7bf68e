# SPDX-License-Identifier: MIT OR Apache-2.0
# What qemu-server is doing while it calls the plugin. The storage API does not pass that on, so it is read from the call stack.
package PVE::Storage::Custom::Spm::Caller;

use strict;
use warnings;

# How a path reaches a guest's device: 'drive', 'live-restore' or 'qmp'. Empty for any other use.
sub use_of_path {
    if (my $arguments = _arguments_of(qr/::print_drive_commandline_full\z/)) {
        return $arguments->[3] ? 'live-restore' : 'drive';
    }
    return 'drive' if _arguments_of(qr/::print_ovmf_commandline\z/);
    return _arguments_of(qr/::(?:qemu_drive_mirror|change_medium)\z/) ? 'qmp' : '';
}

# The HA manager forks its workers, which inherit its call stack.
sub is_ha_worker { return defined _arguments_of(qr/\APVE::HA::/) }

sub starts_tpm { return defined _arguments_of(qr/::start_swtpm\z/) }

# On the source of a migration, before the target is started: the id and the configuration of the VM.
sub migrating_vm {
    my $arguments = _arguments_of(qr/\APVE::QemuMigrate::prepare\z/) or return;
    return (($arguments->[1] =~ /([0-9]+)/)[0], $arguments->[0]{vmconf});
}

sub _arguments_of {
    my ($function) = @_;
    my $depth = 0;
    while (my $name = (caller ++$depth)[3]) {
        next if $name !~ $function;
        # Only in this package does 'caller' provide the arguments.
        package DB { () = caller $depth }    ## no critic (ProhibitMultiplePackages)
        return [@DB::args];
    }
    return;
}

1;
