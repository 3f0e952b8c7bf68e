# SPDX-License-Identifier: MIT OR Apache-2.0
# How QEMU addresses an attached disk. Below machine version 10.0, Proxmox VE takes only a path, which must then carry the options.
package PVE::Storage::Custom::Spm::Address;

use strict;
use warnings;

use JSON::XS ();

# By default Proxmox VE passes I/O errors to the guest, so requests wait this long for a node that is down.
my $RECONNECT_SECONDS = 600;
my $TPM_EXPORT_BYTES = 16 << 30;

sub blockdev {
    my ($attachment) = @_;
    return { %{ $attachment->{blockdev} }{qw(driver server export)}, 'reconnect-delay' => int $RECONNECT_SECONDS };
}

# swtpm shrinks its image during a switchover. QEMU then scans the whole export, which would pause the guest for seconds at its full size.
sub tpm_blockdev {
    my ($attachment) = @_;
    return { %{ blockdev($attachment) }, export => "$attachment->{blockdev}{export}:$TPM_EXPORT_BYTES" };
}

sub path {
    my ($attachment, $use) = @_;
    # The caller's format replaces 'raw', or is opened above it if the path gets the prefix 'zeroinit:'.
    return _raw(file => blockdev($attachment)) if $use eq 'qmp';
    # In '-drive file=PATH' the comma starts an option. Anywhere else it is part of the URI's fragment, which is ignored.
    return "$attachment->{uri}#,file.reconnect-delay=$RECONNECT_SECONDS";
}

# Presents the content of a qcow2 image as raw. The fixed size keeps QEMU from shrinking the image, which would block the guest.
sub content_path {
    my ($attachment) = @_;
    return _raw(size => $attachment->{virtualSizeBytes}, file => { driver => 'qcow2', file => blockdev($attachment) });
}

sub sector_path {
    my ($attachment, $offset) = @_;
    return _raw(offset => $offset, size => 512, file => $attachment->{blockdev});
}

sub _raw {
    my (%options) = @_;
    return 'json:' . JSON::XS->new->utf8->canonical->encode({ driver => 'raw', %options });
}

1;
