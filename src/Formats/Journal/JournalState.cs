using System.Collections.Immutable;

namespace OvirtSpm.Formats.Journal;

/// <summary>The result of replaying the journal: the open operations and the retained replies.</summary>
/// <remarks>
/// Each new segment starts with this state as a checkpoint, so it must be bounded. R24: the last <see cref="AnswersPerClient"/> replies per
/// client are kept, and <see cref="Answers"/> in total. For discarded replies, only the highest counter remains. Beyond
/// <see cref="MaxClients"/> clients, those without a retained reply are forgotten. Their ids then count as new, which is tolerable because
/// requests use absolute values.
/// </remarks>
public sealed class JournalState
{
    public const int Answers = 4096;
    public const int AnswersPerClient = 256;
    public const int MaxClients = 1024;

    private readonly SortedDictionary<ulong, JournalRecord.Begun> _open = [];
    private readonly Dictionary<RequestId, JournalRecord.Answered> _answers = [];
    private readonly Queue<RequestId> _order = [];
    private readonly Dictionary<(int Host, Guid Instance), Client> _clients = [];
    private readonly Queue<(int Host, Guid Instance)> _clientOrder = [];

    /// <summary>The highest operation number ever assigned.</summary>
    public ulong LastOperation { get; private set; }

    /// <summary>The open operations, oldest first.</summary>
    public IReadOnlyCollection<JournalRecord.Begun> Open => _open.Values;

    public int KeptCount => _answers.Count;

    /// <summary>The retained replies, oldest first.</summary>
    public IEnumerable<JournalRecord.Answered> Kept => _order.Where(_answers.ContainsKey).Select(id => _answers[id]);

    public JournalRecord.Answered? Find(RequestId request) => _answers.GetValueOrDefault(request);

    /// <summary>R24: whether the id is so old that its reply may have been discarded.</summary>
    public bool IsForgotten(RequestId request) =>
        _clients.TryGetValue(request.Client, out var client) && request.Counter <= client.ForgottenTo;

    public void Apply(JournalRecord record)
    {
        switch (record)
        {
            case JournalRecord.Begun begun:
                _open[begun.Operation] = begun;
                NumbersUsed(begun.Operation);
                break;
            case JournalRecord.Ended ended when _open.Remove(ended.Operation, out var begun):
                if (begun.Request is { } request)
                {
                    Keep(new JournalRecord.Answered(request, begun.Kind, begun.Volume, ended.Outcome));
                }

                break;
            case JournalRecord.Answered answered:
                Keep(answered);
                break;
            case JournalRecord.Forgotten forgotten:
                ClientOf((forgotten.Host, forgotten.Instance)).ForgottenTo = forgotten.Counter;
                break;
        }
    }

    public void NumbersUsed(ulong last) => LastOperation = Math.Max(LastOperation, last);

    /// <summary>Returns a checkpoint: records that rebuild this state when applied to an empty one.</summary>
    public ImmutableArray<JournalRecord> ToRecords() =>
    [
        .. _clientOrder.Where(client => _clients[client].ForgottenTo > 0)
            .Select(client => new JournalRecord.Forgotten(client.Host, client.Instance, _clients[client].ForgottenTo)),
        .. _open.Values,
        .. Kept,
    ];

    private void Keep(JournalRecord.Answered answered)
    {
        var id = answered.Request;
        if (!_answers.TryAdd(id, answered))
        {
            _answers[id] = answered;
            return;
        }

        _order.Enqueue(id);
        var client = ClientOf(id.Client);
        client.Counters.Enqueue(id.Counter);
        if (client.Counters.Count > AnswersPerClient)
        {
            Drop(id.Client, client);
        }

        while (_answers.Count > Answers)
        {
            // The queue may still contain ids that the per-client limit has already dropped.
            if (_order.Dequeue() is var oldest && _answers.ContainsKey(oldest))
            {
                Drop(oldest.Client, _clients[oldest.Client]);
            }
        }

        if (_order.Count > 2 * Answers)
        {
            Compact();
        }
    }

    private void Drop((int Host, Guid Instance) key, Client client)
    {
        var counter = client.Counters.Dequeue();
        _answers.Remove(new RequestId(key.Host, key.Instance, counter));
        client.ForgottenTo = Math.Max(client.ForgottenTo, counter);
    }

    private void Compact()
    {
        var left = _order.Where(_answers.ContainsKey).ToList();
        _order.Clear();
        left.ForEach(_order.Enqueue);
    }

    private Client ClientOf((int Host, Guid Instance) key)
    {
        if (_clients.TryGetValue(key, out var known))
        {
            return known;
        }

        for (var i = _clientOrder.Count; _clients.Count >= MaxClients && i > 0; i--)
        {
            var oldest = _clientOrder.Dequeue();
            if (_clients[oldest].Counters.Count == 0)
            {
                _clients.Remove(oldest);
            }
            else
            {
                _clientOrder.Enqueue(oldest);
            }
        }

        _clientOrder.Enqueue(key);
        return _clients[key] = new Client();
    }

    private sealed class Client
    {
        public Queue<ulong> Counters { get; } = [];

        public ulong ForgottenTo { get; set; }
    }
}
