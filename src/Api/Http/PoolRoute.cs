using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;

namespace OvirtSpm.Api.Http;

/// <summary>The route of one pool request: the server maps it, and the client derives its call from it.</summary>
/// <param name="Path">The path relative to <c>/v1</c>.</param>
/// <param name="What">The template of a <see cref="ChangeDescription"/>.</param>
/// <param name="Bind">Builds the request on the server. A parameter of the request's type is the body. The client fills each other
/// parameter, in the path or the query, from the request's property of the same name.</param>
sealed record PoolRoute(HttpMethod Method, string Path, Role Least, string? What, Delegate Bind)
{
    /// <summary>A route that only reads.</summary>
    public PoolRoute(HttpMethod method, string path, Role least, Delegate bind) : this(method, path, least, null, bind)
    {
    }

    public Type Request => Bind.Method.ReturnType;

    Func<IRoutedRequest, (object Owner, PropertyInfo[] Properties)> Arguments { get; init; } =
        request => (request, request.GetType().GetProperties());

    /// <summary>Fills the parameters from the properties of another object instead of the request's.</summary>
    public PoolRoute Sending<T, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] TArguments>(
        Func<T, TArguments> arguments) where TArguments : class =>
        this with { Arguments = request => (arguments((T)request), typeof(TArguments).GetProperties()) };

    /// <returns>The body is the request itself, if the route has one.</returns>
    public (HttpMethod Method, string Path, T? Body) CallOf<T>(T request) where T : class, IRoutedRequest
    {
        var (path, query, (arguments, properties), parameters) = ("v1" + Path, "", Arguments(request), Bind.Method.GetParameters());
        foreach (var property in properties)
        {
            var parameter = Array.Find(parameters, one => property.Name.Equals(one.Name, StringComparison.OrdinalIgnoreCase));
            if (parameter is { Name: var name } && parameter.ParameterType != Request && property.GetValue(arguments) is { } value)
            {
                var text = Uri.EscapeDataString(Format(value));
                query += Path.Contains($"{{{name}}}", StringComparison.Ordinal) ? "" : $"{(query == "" ? '?' : '&')}{name}={text}";
                path = path.Replace($"{{{name}}}", text, StringComparison.Ordinal);
            }
        }
        return (Method, path + query, parameters.Any(one => one.ParameterType == Request) ? request : null);
    }

    static string Format(object value) => value switch
    {
        bool flag => flag ? "true" : "false",
        DateTimeOffset time => $"{time.UtcDateTime:O}",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };
}
