/** The page that lists a directory. */
import { format as formatBytes } from "@std/fmt/bytes";
import { join } from "../../_internal/disk/file_names.ts";
import { escape } from "@std/html";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { type DotfileRule, isVisible } from "./_lookup.ts";
import type { ListingEntry } from "./types.ts";

/** Which names of a directory may be shown, and how many. */
export interface ListingLimits {
  dotfiles: DotfileRule;
  maxEntries: number;
  /** Whether the target of a symbolic link may be served. */
  isAllowed: (realPath: string) => boolean;
}

/**
 * The first rows of a directory, folders first, in code point order, and whether there are more. All
 * names are read, which is cheap; only the rows that are shown are looked at one by one.
 */
export function readListing(
  directory: string,
  limits: ListingLimits,
): { entries: ListingEntry[]; truncated: boolean } {
  const names: { name: string; isDirectory: boolean }[] = [];
  for (const { name, isDirectory, isSymlink } of Deno.readDirSync(directory)) {
    if (!isVisible(name, limits.dotfiles)) continue;
    names.push({ name, isDirectory: isDirectory || (isSymlink && leadsToFolder(directory, name)) });
  }
  names.sort((a, b) => Number(b.isDirectory) - Number(a.isDirectory) || (a.name < b.name ? -1 : 1));
  const entries: ListingEntry[] = [];
  for (const { name } of names) {
    const entry = readEntry(directory, name, limits);
    if (entry === undefined) continue;
    if (entries.length === limits.maxEntries) return { entries, truncated: true };
    entries.push(entry);
  }
  return { entries, truncated: false };
}

function leadsToFolder(directory: string, name: string): boolean {
  try {
    return Deno.statSync(join(directory, name)).isDirectory;
  } catch {
    return false;
  }
}

/** A row; none for what is gone by now, a dangling link, or what may not be read. */
function readEntry(
  directory: string,
  name: string,
  limits: ListingLimits,
): ListingEntry | undefined {
  try {
    const path = join(directory, name);
    const link = Deno.lstatSync(path);
    if (link.isSymlink && !limits.isAllowed(Deno.realPathSync(path))) return undefined;
    const info = link.isSymlink ? Deno.statSync(path) : link;
    if (!info.isDirectory && !info.isFile) return undefined;
    return {
      name,
      isDirectory: info.isDirectory,
      sizeBytes: info.size,
      mtimeMs: info.mtime?.getTime(),
    };
  } catch {
    return undefined;
  }
}

const STYLE =
  `:root{color-scheme:light dark;--fg:#1c2024;--dim:#60646c;--line:#e4e6ea;--bg:#fcfcfd;` +
  `--row:#f0f3f9;--link:#0b5cc4}@media(prefers-color-scheme:dark){:root{--fg:#edeef0;--dim:#a0a4ac;` +
  `--line:#2b2f36;--bg:#111316;--row:#1a1e25;--link:#7cb7ff}}` +
  `body{margin:0;background:var(--bg);color:var(--fg);font:16px/1.5 system-ui,sans-serif}` +
  `main{max-width:60rem;margin:0 auto;padding:2rem 1rem}h1{font-size:1.25rem;margin:0 0 1rem;` +
  `overflow-wrap:anywhere}table{width:100%;border-collapse:collapse}th,td{padding:.45rem .6rem;` +
  `text-align:left;border-bottom:1px solid var(--line)}th{color:var(--dim);font-size:.8rem;` +
  `font-weight:600}td{font-variant-numeric:tabular-nums}td:first-child{overflow-wrap:anywhere}` +
  `.n{text-align:right;white-space:nowrap;color:var(--dim)}tr:hover td{background:var(--row)}` +
  `a{color:var(--link);text-decoration:none}a:hover,a:focus-visible{text-decoration:underline}` +
  `p{color:var(--dim)}@media(max-width:36rem){.d{display:none}}`;

/** Returns a `Content-Security-Policy` that allows this page's own style sheet and nothing else. */
export function listingPolicy(): string {
  const { createHash } = requireBuiltIn("node:crypto", "list a directory");
  const hash = createHash("sha256").update(STYLE).digest("base64");
  return `default-src 'none'; style-src 'sha256-${hash}'; ` +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
}

const SIZE_FORMAT = { binary: true, locale: "en", maximumFractionDigits: 1 };

/** The HTML page for a listing; every name is escaped as text and percent-encoded in its link. */
export function renderListing(
  title: string,
  entries: readonly ListingEntry[],
  options: { hasParent: boolean; truncated: boolean },
): string {
  const rows: string[] = [];
  if (options.hasParent) {
    rows.push(
      `<tr><td><a href="../">../</a></td><td class="n"></td><td class="n d"></td></tr>`,
    );
  }
  for (const entry of entries) {
    const slash = entry.isDirectory ? "/" : "";
    // "./" keeps a name with a colon from being read as a scheme.
    const href = "./" + encodeURIComponent(entry.name) + slash;
    const date = entry.mtimeMs === undefined
      ? ""
      : new Date(entry.mtimeMs).toISOString().slice(0, 16).replace("T", " ");
    rows.push(
      `<tr><td><a href="${escape(href)}">${escape(entry.name)}${slash}</a></td><td class="n">${
        entry.isDirectory ? "" : formatBytes(entry.sizeBytes, SIZE_FORMAT)
      }</td><td class="n d">${date}</td></tr>`,
    );
  }
  const count = entries.length === 1 ? "1 entry" : `${entries.length} entries`;
  const note = options.truncated ? `The first ${count}; there are more.` : count;
  return `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Index of ${escape(title)}</title>
<style>${STYLE}</style>
</head>
<body>
<main>
<h1>Index of ${escape(title)}</h1>
<table>
<thead><tr><th>Name</th><th class="n">Size</th><th class="n d">Modified (UTC)</th></tr></thead>
<tbody>
${rows.join("\n")}
</tbody>
</table>
<p>${note}</p>
</main>
</body>
</html>
`;
}
