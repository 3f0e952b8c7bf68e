# SPDX-License-Identifier: MIT OR Apache-2.0
# HTTP/1.0 over the socket of the local node. It sets no alarm, because Proxmox VE uses that for its own locks.
package PVE::Storage::Custom::Spm::Client;

use strict;
use warnings;

use IO::Handle;
use IO::Select;
use JSON::XS ();
use List::Util qw(max);
use Socket qw(AF_UNIX MSG_NOSIGNAL SOCK_STREAM pack_sockaddr_un);
use Time::HiRes qw(CLOCK_MONOTONIC clock_gettime);

# pvestatd waits for reads, and Proxmox VE aborts a change after 60 s under its storage lock.
my ($READ_SECONDS, $CHANGE_SECONDS, $RETRY_SECONDS, $FENCE_SECONDS) = (4, 45, 20, 300);
my %TRANSIENT = map { $_ => 1 } qw(NotLeader OutcomeUnknown Unavailable);

sub new {
    my ($class, $storeid, $scfg) = @_;
    return bless { storeid => $storeid, socket => $scfg->{'spm-socket'} // '/run/spm/api.sock' }, $class;
}

# Dies with one line for the task log.
sub fail {
    my ($self, $message) = @_;
    $message =~ s/[[:cntrl:]]+/ /g;
    utf8::encode($message) if utf8::is_utf8($message);
    die "storage '$self->{storeid}': $message\n";
}

sub call {
    my ($self, @request) = @_;
    my ($reply, $error) = $self->_request(@request);
    return $error ? $self->fail($error->{error}) : $reply;
}

# As call, but returns undef if the volume does not exist.
sub call_if_exists {
    my ($self, @request) = @_;
    my ($reply, $error) = $self->_request(@request);
    return $error && $error->{code} ne 'NotFound' ? $self->fail($error->{error}) : $reply;
}

# As call, but waits while a silent host has the disk. The HA manager gives up after four failed starts, possibly before the fence.
sub call_until_fenced {
    my ($self, @request) = @_;
    local $self->{deadline} = _now() + $FENCE_SECONDS + $CHANGE_SECONDS;
    my ($reply, $error) = $self->_request(@request);
    while ($error && ($error->{reason} // '') eq 'HOST_SILENT' && _now() < $self->{deadline} - $CHANGE_SECONDS) {
        Time::HiRes::sleep(2);
        ($reply, $error) = $self->_request(@request);
    }
    return $error ? $self->fail($error->{error}) : $reply;
}

sub _now { return clock_gettime(CLOCK_MONOTONIC) }

# Every change that the plugin requests is idempotent, so it is repeated while the SPM role moves.
sub _request {
    my ($self, $method, $path, $body) = @_;
    my $json = defined $body ? JSON::XS::encode_json($body) : '';
    my $text = join "\r\n", "$method /v1/$path HTTP/1.0", 'Host: localhost', 'Content-Type: application/json',
        'Content-Length: ' . length $json, '', $json;
    my $began = _now();
    my $deadline = $self->{deadline} // $began + ($method eq 'GET' ? $READ_SECONDS : $CHANGE_SECONDS);
    my ($reply, $error) = $self->_parse($self->_exchange($text, $deadline));
    while ($error && $TRANSIENT{ $error->{code} } && $method ne 'GET' && _now() < $began + $RETRY_SECONDS) {
        Time::HiRes::sleep(0.5);
        ($reply, $error) = $self->_parse($self->_exchange($text, $deadline));
    }
    return ($reply, $error);
}

sub _exchange {
    my ($self, $text, $deadline) = @_;
    my ($path) = $self->{socket} =~ m{\A(/.+)\z} or $self->fail('spm-socket must be an absolute path.');
    socket my $socket, AF_UNIX, SOCK_STREAM, 0 or $self->fail("cannot create a socket: $!");
    $socket->blocking(0);
    if (!connect($socket, pack_sockaddr_un($path)) || !send($socket, $text, MSG_NOSIGNAL)) {
        $self->fail("cannot connect to the ovirt-spm node at $path: $!. Start it with 'systemctl start spm-node'.");
    }
    my ($response, $select) = ('', IO::Select->new($socket));
    while (_now() < $deadline) {
        next if !$select->can_read(max(0, $deadline - _now()));
        my $count = sysread $socket, $response, 1 << 20, length $response;
        return $response if defined $count ? $count == 0 : !$!{EINTR} && !$!{EAGAIN};
    }
    return $self->fail("the ovirt-spm node at $path did not respond in time. Check it and its storage with 'spm status'.");
}

# The match also untaints the reply: the node runs as root, and Proxmox VE passes its paths to other programs.
sub _parse {
    my ($self, $response) = @_;
    my ($status, $body) = $response =~ m{\AHTTP/1\.\d (\d{3}) .*?\r\n\r\n(.*)\z}s;
    if (($status // 0) == 307) {
        return (undef, { code => 'NotLeader', error => "the SPM is still starting. See 'spm host list'." });
    }
    my $reply = eval { JSON::XS::decode_json($body // '') };
    return ($reply, undef) if ref $reply && $status < 300;
    return (undef, $reply) if ref $reply eq 'HASH' && $reply->{code} && $reply->{error};
    return $self->fail("no valid reply from $self->{socket}: the node has stopped. See 'spm status'.");
}

1;
