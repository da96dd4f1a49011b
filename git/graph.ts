/**
 * The drawing beside a log that shows the parents of each commit.
 *
 * A line of history keeps its column from the child to the parent. Below a commit, each row either
 * opens one column for a further parent, or closes one whose parent another column leads to:
 *
 * ```text
 * *          A merge.
 * |\         It opens the next column,
 * +-|-.      or one further away, across the lines in between.
 * | | *
 * +-|-'      The third column closes into the first,
 * | *
 * |/         and so does the second.
 * *
 * ```
 *
 * @module
 */

/** A commit to draw, with only those of its parents that are drawn too. */
export interface GraphCommit {
  /** The commit's id. */
  readonly id: string;
  /** Ids of the parents that appear in the log, first parent first. */
  readonly parents: readonly string[];
  /** The character of the commit. Default `*`. */
  readonly mark?: string;
}

/** A line on its way down to a commit. */
interface Lane {
  readonly target: string;
  readonly color: string | undefined;
}

/** The characters of a row, each with its colour. A column takes two. */
type Cells = string[];

/** A line of the drawing. The one with the commit also has the lanes that arrive from above. */
interface Row {
  readonly cells: Cells;
  readonly above?: Cells;
}

const OPENING = { slope: "\\", corner: "." };
const CLOSING = { slope: "/", corner: "'" };

/**
 * Draws history. Give it children before their parents.
 *
 * @example The drawing of two commits
 * ```ts
 * import { HistoryGraph } from "./graph.ts";
 * import { assertEquals } from "@std/assert";
 *
 * const graph = new HistoryGraph();
 * graph.addCommit({ id: "b", parents: ["a"] });
 * assertEquals(graph.drawRow().text, "* ");
 * graph.addCommit({ id: "a", parents: [] });
 * assertEquals(graph.drawRow().text, "* ");
 * ```
 */
export class HistoryGraph {
  readonly #colors: readonly string[];
  readonly #reset: string;
  /** By column; a free column has none. No two have the same target between commits. */
  readonly #lanes: (Lane | undefined)[] = [];
  #lanesOpened = 0;
  /** The column of the last commit, until a line without it has been drawn. */
  #column = -1;
  /** The rows that `drawRow()` has yet to return. */
  #rows: Row[] = [];
  #width = 0;

  /** `colors` are escape sequences for successive branch lines; none for a plain drawing. */
  constructor(options: { colors?: readonly string[]; reset?: string } = {}) {
    this.#colors = options.colors ?? [];
    this.#reset = options.reset ?? "\x1b[m";
  }

  /** Whether all lines of the current commit have been drawn. */
  get isDrawn(): boolean {
    return this.#rows.length === 0;
  }

  /** The width of the current commit's lines, in characters. */
  get marginColumns(): number {
    return this.#width;
  }

  /** Begins the next commit. Lines of the last one that were not taken become a line `...`. */
  addCommit({ id, parents, mark = "*" }: GraphCommit): void {
    const lanes = this.#lanes;
    while (lanes.length > 0 && lanes.at(-1) === undefined) lanes.pop();
    this.#rows = this.isDrawn ? [] : [{ cells: [..."..."] }];
    const above = this.#verticals();

    // A tip directly below a root would look like the root's parent.
    let column = lanes.findIndex((lane) => lane?.target === id);
    if (column < 0) column = this.#freeColumn(0);
    if (column === this.#column && lanes[column] === undefined) {
      column = this.#freeColumn(column + 1);
    }
    this.#column = column;

    const color = lanes[column]?.color ?? this.#nextColor();
    const [first, ...others] = new Set(parents);
    lanes[column] = first === undefined ? undefined : { target: first, color };
    const cells = this.#verticals();
    cells[2 * column] = mark;
    this.#rows.push({ cells, above });

    for (const parent of others) {
      this.#open(column, parent);
      this.#closeDuplicate(parent);
    }
    if (first !== undefined) this.#closeDuplicate(first);
    this.#width = 2 * lanes.length;
  }

  /** Returns the next line of the drawing, and whether it is the one with the commit. */
  drawRow(): { text: string; commit: boolean } {
    const { cells, above } = this.#takeRow();
    return { text: this.#text(cells), commit: above !== undefined };
  }

  /** Returns a line for text between or beside commits, which is never the one with the commit. */
  drawSpacer(): string {
    const [filler] = this.#rows.flatMap(({ above }) => above ? [above] : []);
    return this.#text(filler ?? this.#takeRow().cells);
  }

  /** Takes the next row. After those of the commit, the lanes run straight on. */
  #takeRow(): Row {
    if (this.isDrawn) this.#column = -1;
    return this.#rows.shift() ?? { cells: this.#verticals() };
  }

  #freeColumn(from: number): number {
    let column = from;
    while (this.#lanes[column] !== undefined) column++;
    return column;
  }

  #nextColor(): string | undefined {
    return this.#colors[this.#lanesOpened++ % this.#colors.length];
  }

  #open(from: number, target: string): void {
    const column = this.#freeColumn(from + 1);
    const lane = { target, color: this.#nextColor() };
    this.#connect(from, column, lane, OPENING);
    this.#lanes[column] = lane;
  }

  /** Leads the right one of two lanes with the same target into the left one. */
  #closeDuplicate(target: string): void {
    const left = this.#lanes.findIndex((lane) => lane?.target === target);
    const right = this.#lanes.findLastIndex((lane) => lane?.target === target);
    if (left === right) return;

    const lane = this.#lanes[right]!;
    this.#lanes[right] = undefined;
    this.#connect(left, right, lane, CLOSING);
  }

  /** Adds a row that links the lane in column `left` to the free column `right`. */
  #connect(left: number, right: number, lane: Lane, shape: typeof OPENING): void {
    const cells = this.#verticals();
    if (right === left + 1) {
      cells[2 * left + 1] = this.#paint(shape.slope, lane);
    } else {
      cells[2 * left] = this.#paint("+", this.#lanes[left]!);
      for (let at = 2 * left + 1; at < 2 * right; at++) cells[at] ??= this.#paint("-", lane);
      cells[2 * right] = this.#paint(shape.corner, lane);
    }
    this.#rows.push({ cells });
  }

  #verticals(): Cells {
    const cells: Cells = [];
    for (const [column, lane] of this.#lanes.entries()) {
      if (lane !== undefined) cells[2 * column] = this.#paint("|", lane);
    }
    return cells;
  }

  #paint(character: string, { color }: Lane): string {
    return color === undefined ? character : color + character + this.#reset;
  }

  #text(cells: Cells): string {
    let text = "";
    for (let at = 0; at < Math.max(this.#width, cells.length); at++) text += cells[at] ?? " ";
    return text;
  }
}
