/** The tree of a template. */

/** A value in a command: what it starts from, then the names looked up on it. */
export interface Operand {
  offset: number;
  base:
    | { kind: "dot" }
    | { kind: "variable"; name: string }
    | { kind: "literal"; value: unknown }
    | { kind: "function"; name: string }
    | { kind: "pipe"; pipe: Pipe };
  path: string[];
}

/** Commands whose results are handed to the next as its last argument. */
export interface Pipe {
  offset: number;
  /** Variables that take the result (two only in `range`). */
  variables: string[];
  /** Whether `variables` are declared (`:=`) rather than assigned (`=`). */
  declares: boolean;
  commands: Operand[][];
}

/** Text between actions. Offsets of nodes are in UTF-16 code units of the source. */
export interface TextNode {
  kind: "text";
  offset: number;
  text: string;
}

/** A pipeline whose result is written, or set to a variable. */
export interface ActionNode {
  kind: "action";
  offset: number;
  pipe: Pipe;
}

/** `if`, `with` or `range` with its two bodies. */
export interface BranchNode {
  kind: "branch";
  keyword: "if" | "with" | "range";
  offset: number;
  pipe: Pipe;
  body: Node[];
  otherwise: Node[];
}

/** `template`, and what `block` leaves where it stands. */
export interface CallNode {
  kind: "template";
  offset: number;
  name: string;
  pipe: Pipe | undefined;
}

/** Leaves a turn of a loop, or the loop. */
export interface ExitNode {
  kind: "exit";
  keyword: "break" | "continue";
  offset: number;
}

/** A node of the tree. */
export type Node = TextNode | ActionNode | BranchNode | CallNode | ExitNode;

/** The contents of a text: its own body, the templates it defines, and the layout it extends. */
export interface ParsedTemplate {
  body: Node[];
  definitions: Map<string, Node[]>;
  layout: { name: string; offset: number } | undefined;
}
