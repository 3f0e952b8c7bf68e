using System.Diagnostics.CodeAnalysis;

namespace OvirtSpm.Contracts;

/// <summary>A request whose properties fill the path and the query of its route, so the native program must keep their names.</summary>
[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)]
interface IRoutedRequest;
