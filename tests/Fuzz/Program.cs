using OvirtSpm.Fuzz;
using SharpFuzz;

switch (args)
{
    case ["targets"]:
        Console.WriteLine(string.Join('\n', FuzzTarget.All.Keys));
        return 0;
    case ["instrument", var directory]:
        string[] parsers = ["Formats", "LvmMetadata", "DataPath", "Guests.Backups", "SpmNode.Imports", "SpmNode.Ovirt"];
        foreach (var library in (string[])["Formats", "LvmMetadata", "DataPath", "Guests", "spm"])
        {
            Fuzzer.Instrument(Directory.GetFiles(directory, $"*{library}.dll").Single(),
                type => parsers.Any(parser => type.Contains($"OvirtSpm.{parser}.")), Options.Value);
        }
        return 0;
    case ["seeds", var name, var directory]:
        using (var target = FuzzTarget.All[name]())
        {
            foreach (var (index, seed) in target.Seeds().Index())
            {
                await File.WriteAllBytesAsync($"{directory}/{index}", seed);
            }
        }
        return 0;
    case ["fuzz", var name]:
        using (var target = FuzzTarget.All[name]())
        {
            // Without afl-fuzz, this runs the standard input once.
            Fuzzer.OutOfProcess.Run(stream =>
            {
                using var input = new MemoryStream();
                stream.CopyTo(input);
                target.AcceptsAsync(input.ToArray()).GetAwaiter().GetResult();
            });
        }
        return 0;
    default:
        return await TestProgram.RunAsync(args, SelfRegisteredExtensions.AddSelfRegisteredExtensions);
}
