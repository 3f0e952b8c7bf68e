namespace OvirtSpm.Api.Client;

/// <summary>Work that a person stopped, and what became of it.</summary>
sealed class WorkCancelledException(string message) : OperationCanceledException(message);
