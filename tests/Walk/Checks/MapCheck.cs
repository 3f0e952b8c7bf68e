namespace OvirtSpm.Walk.Checks;

/// <summary>The nodes use device-mapper, and a host has maps only of the volumes that are active on it.</summary>
static class MapCheck
{
    public static void Run(Pool pool, List<Volume> volumes)
    {
        foreach (var host in pool.Hosts)
        {
            if (host.Devices is not { } devices)
            {
                continue;
            }
            var path = host.Nodes[Pool.Main].Get("status")["dataPath"];
            Fault.Unless(path.Text("activation") == "dm", $"{host} does not use device-mapper: {path}");
            var active = volumes.Where(volume => volume.IsActiveOn(host)).Select(NameOf).ToList();
            var leaked = devices.Maps.FindAll(map => !active.Exists(map.Contains));
            Retry.Unless(leaked is [], $"maps have leaked: {string.Join(", ", leaked)}");
        }
    }

    static string NameOf(Volume volume) => $"{Pool.Uuid(volume.Domain).Replace("-", "--")}-{volume.Uuid.Replace("-", "--")}";
}
