using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Rings;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests.Rings;

[Trait("suite", "local")]
public class RingAbiTests
{
    static readonly string[] headers = ["stdio", "stddef", "errno", "fcntl", "poll", "sys/eventfd", "sys/mman", "sys/socket", "sys/syscall", "linux/aio_abi", "linux/io_uring"];

    /// <summary>The kernel's names, in the order of our fields.</summary>
    static readonly (Type Ours, string Theirs, string Fields)[] structures =
    [
        (typeof(RingAbi.Parameters), "io_uring_params", "sq_entries cq_entries flags features sq_off.head sq_off.tail sq_off.array cq_off.head cq_off.tail cq_off.cqes"),
        (typeof(RingAbi.Submission), "io_uring_sqe", "opcode ioprio fd off addr len rw_flags user_data"),
        (typeof(RingAbi.Submission), "io_uring_sqe", "opcode ioprio fd off addr len poll32_events user_data"),
        (typeof(RingAbi.Submission), "io_uring_sqe", "opcode ioprio fd off addr len fsync_flags user_data"),
        (typeof(RingAbi.Completion), "io_uring_cqe", "user_data res"),
        (typeof(RingAbi.Polled), "pollfd", "fd events"),
        (typeof(ForcedWrites.Call), "iocb", "aio_rw_flags aio_lio_opcode aio_fildes aio_buf aio_nbytes aio_offset"),
        (typeof(ForcedWrites.Event), "io_event", "res"),
    ];

    [Fact]
    public void Numbers_and_structures_are_those_of_the_kernels_headers()
    {
        var ours = new[] { typeof(RingAbi), typeof(ForcedWrites), typeof(Errno) }.SelectMany(type => type.GetFields(BindingFlags.Public | BindingFlags.Static))
            .Select(number => (Text: number.Name, Value: Convert.ToInt64(number.GetValue(null), CultureInfo.InvariantCulture))).Concat(structures.SelectMany(Layout)).ToList();
        var source = $$"""
            #define _GNU_SOURCE
            {{string.Concat(headers.Select(header => $"#include <{header}.h>\n"))}}
            #ifndef IORING_FEAT_NO_IOWAIT /* before Linux 6.15 */
            #define IORING_FEAT_NO_IOWAIT -1
            #define IORING_ENTER_NO_IOWAIT -1
            #endif
            int main(void) { {{string.Concat(ours.Select(one => $"printf(\"%lld\\n\", (long long)({one.Text}));\n"))}} return 0; }
            """;
        using var scratch = new ScratchFile(0);
        var theirs = Tool.Run(Tool.Compile(scratch, "ring", source)).TrimEnd().Split('\n').Select(long.Parse).ToList();
        Assert.Equal(ours.Count, theirs.Count);
        Assert.All(ours.Zip(theirs).Where(pair => pair.Second != -1), pair => Assert.Equal(pair.Second, pair.First.Value));
    }

    static IEnumerable<(string Text, long Value)> Layout((Type Ours, string Theirs, string Fields) structure)
    {
        yield return ($"sizeof(struct {structure.Theirs})", Marshal.SizeOf(structure.Ours));
        foreach (var (place, field) in structure.Ours.GetFields().OrderBy(field => field.MetadataToken).Index())
        {
            var name = structure.Fields.Split(' ')[place];
            yield return ($"offsetof(struct {structure.Theirs}, {name})", Marshal.OffsetOf(structure.Ours, field.Name));
            yield return ($"sizeof(((struct {structure.Theirs}*)0)->{name})", Marshal.SizeOf(field.FieldType));
        }
    }
}
