namespace OvirtSpm.VolumeOps.Images;

/// <summary>Port: a file that takes the scattered runs of a piece faster together than one after another.</summary>
interface IPieceFile
{
    /// <summary>Writes those data runs for which that pays, each at its own offset. The file must already have its final length.</summary>
    /// <returns>The other data runs, which the caller must write.</returns>
    IEnumerable<PiecePart> WriteSome(DiskPiece piece);
}
