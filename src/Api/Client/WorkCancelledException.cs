namespace OvirtSpm.Api.Client;

/// <summary>A user cancelled the operation. The message describes the outcome.</summary>
sealed class WorkCancelledException(string message) : OperationCanceledException(message);
