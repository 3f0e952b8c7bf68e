using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>A backup directory. The input is its manifests, one per line.</summary>
sealed class ManifestTarget : FuzzTarget
{
    const int Manifests = 3;

    public override IEnumerable<byte[]> Seeds() =>
        from directory in (string[])["backups-lun", "nightly-lun"]
        from edit in (string[])["", """s/{/{"after":["a",null],"series":"s","fileBytes":0,"volume":null,/"""]
        select OutputOf($$"""
            tar -xOf '{{Clone.At("tests/Shared/Fixtures/released/1.0.0/backups.tar.xz")}}' --wildcards '{{directory}}/*.json' |
                tr -d ' \n' | sed 's/}{/}\n{/g' | sed '{{edit}}'
            """);

    public override async Task<bool> AcceptsAsync(byte[] input)
    {
        var catalog = new BackupCatalog(Save(input), _ => throw new IOException("the images have no content"));
        var pruning = new BackupPruning(new(Api.Client.TokenClient.OfUser), keep: 1, isDryRun: true);
        foreach (var backup in catalog.All)
        {
            Assert.Equal(backup, catalog.ChainOf(backup)[^1]);
            Assert.Contains(backup, catalog.Named(backup.Disk.Image));
            Assert.NotNull(await catalog.VerifyAsync(backup, default));
            // No backup can be verified, so none may be deleted.
            Assert.Empty((await pruning.RunAsync(catalog, backup.Disk)).Deleted);
            _ = backup.HasCheckpoint;
        }
        return catalog.All.Count > 0;
    }

    string Save(byte[] input)
    {
        var lines = Encoding.Latin1.GetString(input).Split('\n');
        for (var index = 0; index < Manifests; index++)
        {
            // The folders have the names of the fixture's checkpoints, which makes its backups automatic ones.
            var folder = Directory.CreateDirectory($"{Scratch}/backups/20261229-124{(index == 0 ? 349 : 402)}").FullName;
            File.WriteAllText($"{folder}/db{index}-2bfdbcf6.json", lines[index % lines.Length], Encoding.Latin1);
            File.WriteAllText($"{folder}/db{index}-2bfdbcf6.qcow2", "");
        }
        return $"{Scratch}/backups";
    }
}
