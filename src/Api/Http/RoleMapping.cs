using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace OvirtSpm.Api.Http;

/// <summary>Maps a route with its <see cref="RequiredRole"/> and, if it changes anything, its <see cref="ChangeDescription"/>.</summary>
static class RoleMapping
{
    public static void MapGet(this IEndpointRouteBuilder routes, string path, Role least, Delegate handler) =>
        routes.MapMethods(path, ["GET"], least, what: null, handler);

    public static void MapPost(this IEndpointRouteBuilder routes, string path, Role least, string what, Delegate handler) =>
        routes.MapMethods(path, ["POST"], least, what, handler);

    public static void MapDelete(this IEndpointRouteBuilder routes, string path, Role least, string what, Delegate handler) =>
        routes.MapMethods(path, ["DELETE"], least, what, handler);

    /// <param name="what">The template of the route's <see cref="ChangeDescription"/>; null for a route that only reads.</param>
    /// <param name="answer">Turns what the handler returns into the reply.</param>
    /// <remarks>
    /// A handler is compiled at its first request. Given the handlers, the framework would compile all of them before it answers any
    /// request, although most nodes use only a few.
    /// </remarks>
    public static void MapMethods(
        this IEndpointRouteBuilder routes, string path, string[] methods, Role least, string? what, Delegate handler,
        Func<HttpRequest, object?, Task<IResult>>? answer = null)
    {
        object[] described = methods.All(method => method is "GET" or "HEAD") ? [] : [DescriptionOf(path, what)];
        var compiled = new Lazy<RequestDelegate>(Compile);
        routes.MapMethods(path, methods, context => compiled.Value(context))
            .WithMetadata([new RequiredRole(least), handler.Method, .. described])
            .Add(endpoint => RequestDelegateFactory.InferMetadata(handler.Method, OptionsFor(endpoint)));

        RequestDelegate Compile()
        {
            var endpoint = new RouteEndpointBuilder(null, RoutePatternFactory.Parse(path), 0);
            if (answer is not null)
            {
                endpoint.FilterFactories.Add((_, next) => async call => await answer(call.HttpContext.Request, await next(call)));
            }
            return RequestDelegateFactory.Create(handler, OptionsFor(endpoint)).RequestDelegate;
        }

        RequestDelegateFactoryOptions OptionsFor(EndpointBuilder endpoint) => new()
        {
            EndpointBuilder = endpoint,
            ServiceProvider = routes.ServiceProvider,
            RouteParameterNames = ((RouteEndpointBuilder)endpoint).RoutePattern.Parameters.Select(parameter => parameter.Name),
            // ApiErrors explains an unreadable request. The default is an empty 400.
            ThrowOnBadRequest = true,
        };
    }

    static ChangeDescription DescriptionOf(string path, string? what) =>
        what is { Length: > 0 } && new ChangeDescription(what) is var description
        && RoutePatternFactory.Parse(path).Parameters.All(parameter => description.Names(parameter.Name))
            ? description : throw new InvalidOperationException($"the route {path} needs an audit description that names its object");
}
