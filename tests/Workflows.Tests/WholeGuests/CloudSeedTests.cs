using OvirtSpm.Workflows.Seeds;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

public sealed class CloudSeedTests
{
    [Theory]
    [InlineData("version: 2\nethernets:\n  eth0:\n    addresses: [192.0.2.5/24]", true)]
    [InlineData("network:\r\n  version: 2\r\n  vlans:\r\n    v7:\r\n      addresses:\r\n        - 2001:db8::5/64\r\n", true)]
    [InlineData("""{"version": 1, "config": [{"type": "physical", "subnets": [{"type": "static", "address": "192.0.2.5"}]}]}""", true)]
    [InlineData("version: 2\nethernets:\n  eth0:\n    dhcp4: true\n    nameservers:\n      addresses: [192.0.2.53]", false)]
    [InlineData("version: 1\nconfig:\n- {type: physical, subnets: [{type: dhcp}]}\n- {type: nameserver, address: [192.0.2.53]}", false)]
    [InlineData("version: 2\nethernets:\n  eth0: {dhcp4: true, addresses: []}\n#    addresses: [192.0.2.5/24]", false)]
    [InlineData("ethernets:\n  eth0:\n    dhcp4: true\n    dhcp4: false\n    addresses: [192.0.2.5/24]", true)]
    [InlineData("loop: &self\n  again: *self", false)]
    [InlineData("{ not: [yaml", false)]
    public void Only_an_address_of_the_guest_itself_counts_as_fixed(string network, bool isFixed) =>
        Assert.Equal(isFixed, SeedWith("network-config", network).HasFixedAddress);

    [Theory]
    [InlineData("network-interfaces: |\n  iface eth0 inet static\n    address 192.0.2.5", true)]
    [InlineData("network-interfaces: |\n  iface eth0 inet dhcp\n    hwaddress 52:54:00:00:00:01", false)]
    public void The_interfaces_in_the_meta_data_count_too(string data, bool isFixed) =>
        Assert.Equal(isFixed, SeedWith("meta-data", data).HasFixedAddress);

    [Theory]
    [InlineData("#cloud-config\nhostname: web", true, false)]
    [InlineData("#cloud-config\npreserve_hostname: True\nssh_keys: {rsa_private: x}", true, true)]
    [InlineData("#cloud-config\npreserve_hostname: false\nssh_authorized_keys: [x]\nruncmd: ['hostname: web']", false, false)]
    [InlineData("#!/bin/sh\necho a: b: c", false, false)]
    public void User_data_that_overrides_the_serial_is_found(string data, bool fixesName, bool fixesKeys)
    {
        var seed = SeedWith("user-data", data);

        Assert.Equal((fixesName, fixesKeys), (seed.FixesHostName, seed.FixesHostKeys));
    }

    [Fact]
    public void An_image_of_random_bytes_is_no_seed()
    {
        var random = new Random(1);
        foreach (var size in new[] { 0, 511, 2048, 40000, 1 << 20 })
        {
            var image = new byte[size];
            random.NextBytes(image);
            Assert.Null(SeedImage.TryRead(image, "sda"));
            "\u0001CD001\u0001"u8.TryCopyTo(image.AsSpan(Math.Min(size, 32768)));
            Assert.Null(SeedImage.TryRead(image, "sda"));
        }
    }

    static CloudSeed SeedWith(string file, string text) => CloudSeed.Of("sda", name => name == file ? text : "");
}
