namespace OvirtSpm.EndToEnd.Live;

/// <summary>Changes the QEMU options of a disk as an administrator would, and as libvirt does for the same settings.</summary>
/// <param name="words">Any of iothread, scsi, sata, multiqueue, copy-on-read, throttle (a filter) and iotune (the device's limit).</param>
sealed class DiskTuning(string words)
{
    public const int IopsLimit = 400;

    public bool IsVirtioBlk => !Has("scsi") && !Has("sata");

    public string FirstDevice => IsVirtioBlk ? "disk0/virtio-backend" : "disk0";

    /// <summary>The number of filter nodes above each disk.</summary>
    public int Filters => words.Split(' ').Count(word => word is "copy-on-read" or "throttle");

    public bool Has(string word) => words.Split(' ').Contains(word);

    /// <param name="printed">The options that the activation printed. They end with the device and its node.</param>
    public List<string> Arguments(string printed, int number)
    {
        var line = printed.Split(" -device ")[0];
        var (node, options) = (printed.Split("drive=")[^1], "");
        if (Has("copy-on-read"))
        {
            line += $" -blockdev driver=copy-on-read,node-name=cor{number},file={node},discard=unmap";
            node = $"cor{number}";
        }
        if (Has("throttle"))
        {
            line += $" -object throttle-group,id=limits{number},x-iops-total={IopsLimit}"
                + $" -blockdev driver=throttle,node-name=throttle{number},throttle-group=limits{number},file={node}";
            node = $"throttle{number}";
        }
        if (Has("iothread"))
        {
            line += $" -object iothread,id=io{number}";
            options += $",iothread=io{number}";
        }
        if (Has("multiqueue"))
        {
            options += Has("scsi") ? ",num_queues=4" : ",num-queues=4";
        }
        line += $" -device {Device(number, options)},werror=stop,rerror=stop,drive={node},id=disk{number},bootindex={number + 1}";
        return [.. line.Split(' ')];
    }

    string Device(int number, string options)
    {
        if (Has("scsi"))
        {
            return $"virtio-scsi-pci,id=scsi{number}{options} -device scsi-hd,bus=scsi{number}.0";
        }
        return Has("sata") ? $"ahci,id=sata{number} -device ide-hd,bus=sata{number}.0" : $"virtio-blk-pci{options}";
    }
}
