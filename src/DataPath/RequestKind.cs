namespace OvirtSpm.DataPath;

/// <summary>As requests are counted. The label of a metric is the name in small letters.</summary>
internal enum RequestKind
{
    Read,
    Write,
    Zero,
    Trim,
    Flush,
    Status,
}
