/**
 * Fails where the source has grown out of shape: files that import each other at run time, or a
 * circle of types that is large enough to hide an object that knows everything.
 */
import { dirname, join } from "@std/path/posix";
import { isPublished, listFiles, ROOT } from "../_project.ts";
import { importsOf } from "../_imports.ts";

const MAX_CIRCLE_FILES = 15;

/** Finds the groups of files that all reach each other (Tarjan's strongly connected components). */
function circlesOf(imports: ReadonlyMap<string, string[]>): string[][] {
  const circles: string[][] = [];
  const stack: string[] = [];
  /** The place of each file on the stack; `Infinity` once its group is complete. */
  const places = new Map<string, number>();
  const visit = (file: string): number => {
    const known = places.get(file);
    if (known !== undefined) return known;
    const place = stack.push(file) - 1;
    places.set(file, place);
    const lowest = Math.min(place, ...(imports.get(file) ?? []).map(visit));
    if (lowest < place) return lowest;
    const circle = stack.splice(place);
    for (const member of circle) places.set(member, Infinity);
    circles.push(circle.sort());
    return Infinity;
  };
  for (const file of imports.keys()) visit(file);
  return circles;
}

function graphOf(sources: Iterable<[string, string]>, typesToo: boolean): Map<string, string[]> {
  return new Map(Array.from(sources, ([path, source]) => {
    const relative = importsOf(source, typesToo).filter((name) => name.startsWith("."));
    return [path, relative.map((name) => join(dirname(path), name))];
  }));
}

/** Returns what is out of shape, one line each. */
export function checkShape(sources: ReadonlyMap<string, string>): string[] {
  const atRunTime = graphOf(sources, false);
  const cycles = circlesOf(atRunTime)
    .filter(([first, ...others]) => others.length > 0 || atRunTime.get(first!)?.includes(first!));

  const published = new Map([...sources].filter(([path]) => isPublished(path)));
  const circles = circlesOf(graphOf(published, true)).filter(({ length }) =>
    length > MAX_CIRCLE_FILES
  );

  return [
    ...cycles.map((files) => `These files import each other at run time: ${files.join(" ")}`),
    ...circles.map((files) =>
      `${files.length} files import each other (at most ${MAX_CIRCLE_FILES}): ${files.join(" ")}`
    ),
  ];
}

if (import.meta.main) {
  const paths = listFiles().filter((path) => path.endsWith(".ts") && !path.startsWith("."));
  const problems = checkShape(
    new Map(paths.map((path) => [path, Deno.readTextFileSync(`${ROOT}/${path}`)])),
  );
  for (const problem of problems) console.error(problem);
  Deno.exit(problems.length === 0 ? 0 : 1);
}
