import { pathToFileURL } from "node:url";
import { mapPositions, type Position } from "./_agent.ts";
import { EmitCache } from "./_emit_cache.ts";
import { type Inspector, InspectorError } from "./_inspector.ts";
import type { CpuNode } from "./_v8.ts";

type Place = [url: string, line: number];
type Located = Pick<CpuNode, "callFrame" | "positionTicks">;

/** V8 counts ticks by line alone. This column is past the last mapping of the line. */
const END_OF_LINE = 1_000_000;
/** Scripts that may have been compiled, as opposed to the runtime's own. */
const MAPPABLE = /^(?:file|https?):|^\//;

function positionsOf({ callFrame, positionTicks = [] }: Located): Position[] {
  const { url, lineNumber, columnNumber } = callFrame;
  if (!MAPPABLE.test(url) || lineNumber < 0) return [];
  const lines = positionTicks.map(({ line }): Position => [url, line - 1, END_OF_LINE]);
  return [[url, lineNumber, columnNumber], ...lines];
}

/** Turns the lines of the JavaScript that ran into those of its source. */
export class SourcePositions {
  readonly #cache = new EmitCache();
  readonly #places = new Map<string, Place | null>();

  async #learn(inspector: Inspector, positions: Position[]): Promise<void> {
    const keyed = positions.map((position) => [position.join(), position] as const);
    const unknown = [...new Map(keyed.filter(([key]) => !this.#places.has(key)))];
    if (unknown.length === 0) return;
    try {
      const source = mapPositions(unknown.map(([, position]) => position));
      const places = await inspector.evaluate<(Place | null)[]>(source);
      unknown.forEach(([key], index) => this.#places.set(key, places[index]!));
    } catch (error) {
      if (!(error instanceof InspectorError)) throw error;
      for (const [key, position] of unknown) this.#places.set(key, this.#cache.find(position));
    }
  }

  /** Rewrites nodes in place. */
  async apply(inspector: Inspector, nodes: readonly Located[]): Promise<void> {
    const positions = nodes.map(positionsOf);
    await this.#learn(inspector, positions.flat());
    for (const [index, { callFrame, positionTicks = [] }] of nodes.entries()) {
      const [start, ...lines] = positions[index]!.map((one) => this.#places.get(one.join()));
      if (!start) continue;
      const [url, startLine] = start;
      callFrame.url = /^\/|^[A-Z]:\\/.test(url) ? pathToFileURL(url).href : url;
      callFrame.lineNumber = startLine - 1;
      positionTicks.forEach((ticks, at) => {
        ticks.line = lines[at]?.[0] === url ? lines[at][1] : startLine;
      });
    }
  }
}
