using System.Reflection;
using System.Runtime.ExceptionServices;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Guests.Tests;

/// <summary>Completes each asynchronous call to a real storage port before it returns, so that a node can use it in virtual time.</summary>
/// <remarks>The ports that a call returns, such as an open file, are wrapped too.</remarks>
public class BlockingPort : DispatchProxy
{
    object inner = null!;
    Action onRequest = null!;

    /// <summary>A proxy may use the internal types of only those assemblies from which an interface was wrapped before.</summary>
    static BlockingPort() => Create<IOpenFile, BlockingPort>();

    public static T Around<T>(T port, Action onRequest) where T : class => (T)(object)Around(typeof(T), port, onRequest);

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        var type = targetMethod!.ReturnType;
        var context = SynchronizationContext.Current;
        // The port's own continuations must not wait for the thread that waits for them.
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var result = targetMethod.Invoke(inner, args);
            if (type.IsInterface && result is not null && type.Namespace!.StartsWith("OvirtSpm", StringComparison.Ordinal))
            {
                return Around(type, result, onRequest);
            }
            if (result is ValueTask pending)
            {
                return new ValueTask(Complete(pending.AsTask()));
            }
            return result is Task task ? Complete(task) : result;
        }
        catch (TargetInvocationException failed)
        {
            ExceptionDispatchInfo.Throw(failed.InnerException!);
            throw;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    static BlockingPort Around(Type type, object port, Action onRequest)
    {
        var proxy = (BlockingPort)Create(type, typeof(BlockingPort));
        proxy.inner = port;
        proxy.onRequest = onRequest;
        return proxy;
    }

    Task Complete(Task request)
    {
        onRequest();
        Task.WaitAny(request);
        return request;
    }
}
