namespace OvirtSpm.Node.Mesh;

/// <param name="Hops">How often the message has been forwarded.</param>
sealed record ExtendMessage(ExtendVolumeRequest Request, int Hops = 0);

/// <param name="Hops">How often the message has been forwarded.</param>
sealed record HandOverMessage(HandOverRequest Request, int Hops = 0);

/// <summary>An error reply.</summary>
sealed record RefusedMessage(RefusalCode Code, string Words);

/// <summary>Tells the sender to retry over HTTP, for example because the reply is too large or messages cannot reach the SPM.</summary>
sealed record ElsewhereMessage;
