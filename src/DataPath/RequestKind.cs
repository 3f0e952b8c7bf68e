namespace OvirtSpm.DataPath;

/// <summary>The request kinds in metrics. The label is the name in lower case.</summary>
internal enum RequestKind
{
    Read,
    Write,
    Zero,
    Trim,
    Flush,
    Status,
}
