namespace OvirtSpm.Node.Mesh;

/// <param name="Hops">How many hosts sent it on.</param>
sealed record ExtendMessage(ExtendVolumeRequest Request, int Hops = 0);

/// <param name="Hops">As above.</param>
sealed record HandOverMessage(HandOverRequest Request, int Hops = 0);

/// <summary>The asked host's own words.</summary>
sealed record RefusedMessage(RefusalCode Code, string Words);

/// <summary>Ask over HTTP: the answer is too long for a message, or the SPM takes none.</summary>
sealed record ElsewhereMessage;
