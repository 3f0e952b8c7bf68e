using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Coordination;

/// <summary>R24: where a domain keeps the outcomes of requests: the journal on shared storage, and a file for local storage.</summary>
interface IRequestLog
{
    /// <summary>Looks up the recorded state of a request.</summary>
    (JournalRecord.Answered? Answer, bool IsForgotten, bool IsOpen) Find(RequestId request);

    /// <summary>Adds a record. It becomes durable no later than the next journaled change.</summary>
    void Keep(JournalRecord.Answered record);

    /// <summary>Runs a change. A log that the change does not write to by itself records the outcome here.</summary>
    /// <param name="done">The record that describes the change once it has succeeded.</param>
    Task<T> RunAsync<T>(JournalRecord.Answered done, Func<Task<T>> change) => change();
}
