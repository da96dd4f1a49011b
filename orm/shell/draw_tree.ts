/**
 * Draws lines that are indented by depth, two spaces a level, as a tree: a plan, for one.
 *
 * @internal
 */
export function drawTree(lines: readonly string[]): string {
  const depths = lines.map((line) => (line.length - line.trimStart().length) / 2);
  return lines.map((line, index) => {
    let prefix = "";
    for (let depth = 1; depth <= depths[index]!; depth++) {
      const next = depths.findIndex((other, at) => at > index && other <= depth);
      const goesOn = next >= 0 && depths[next] === depth;
      const own = depth === depths[index];
      prefix += own ? goesOn ? "├─ " : "└─ " : goesOn ? "│  " : "   ";
    }
    return prefix + line.trimStart();
  }).join("\n");
}
