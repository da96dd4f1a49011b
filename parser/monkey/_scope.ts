/**
 * The resolver: decides once, for every engine, where each name lives. A function is one scope and blocks are none, as in
 * the books: every `let` of a name in a function writes the same variable, a parameter too, and until one has run the name
 * is that of the function around. Only `for` gives its name a new variable in each turn. A local that a closure captures
 * lives in a cell if it can change after the capture, else its value is copied.
 */
import { type SourceText, walk } from "../mod.ts";
import {
  type AssignNode,
  type Binding,
  type BlockNode,
  type CallNode,
  childrenOf,
  type Expression,
  type ForNode,
  FunctionCode,
  type FunctionNode,
  type GlobalSlot,
  type IdentifierNode,
  type LetNode,
  type MonkeyNode,
  type ProgramNode,
  type Statement,
  Variable,
} from "./ast.ts";
import type { Value } from "./values.ts";

/** The top-level names of one module or one session. */
export class GlobalScope {
  readonly names: Map<string, GlobalSlot> = new Map();
  readonly #allocate: () => number;

  /** `allocate` reserves a slot in the array of all globals. */
  constructor(allocate: () => number) {
    this.#allocate = allocate;
  }

  slot(name: string): GlobalSlot {
    let found = this.names.get(name);
    if (found === undefined) {
      found = { name, slot: this.#allocate(), writes: 0, literal: undefined };
      this.names.set(name, found);
    }
    return found;
  }
}

interface FunctionScope {
  readonly code: FunctionCode;
  readonly outer: FunctionScope | undefined;
  readonly names: Map<string, Variable>;
  /** Those of `names` that have been written so far in the text. */
  readonly written: Set<Variable>;
  /** Loops around the place. */
  loops: number;
  readonly free: Map<Variable, number>;
  /** Variables and top-level names that surely have a value here. */
  definite: Set<Variable | GlobalSlot>;
}

/** Calls whose frame may be replaced by the callee's. */
const tailCalls = new WeakSet<CallNode>();

/** Whether a call is the last thing its function does. */
export function isTailCall(node: CallNode): boolean {
  return tailCalls.has(node);
}

/** Resolves a program. `declared` are names of the session that have a value already. */
export function resolveProgram(
  program: ProgramNode,
  source: SourceText,
  globals: GlobalScope,
  builtins: ReadonlyMap<string, Value>,
  declared: ReadonlySet<GlobalSlot>,
): FunctionCode {
  return new Resolver(source, globals, builtins).program(program, declared);
}

class Resolver {
  readonly #source: SourceText;
  readonly #globals: GlobalScope;
  readonly #builtins: ReadonlyMap<string, Value>;
  readonly #seen = new Set<string>();
  #scope!: FunctionScope;

  constructor(
    source: SourceText,
    globals: GlobalScope,
    builtins: ReadonlyMap<string, Value>,
  ) {
    this.#source = source;
    this.#globals = globals;
    this.#builtins = builtins;
  }

  program(program: ProgramNode, declared: ReadonlySet<GlobalSlot>): FunctionCode {
    const code = new FunctionCode("<main>", program, this.#source, []);
    for (const slot of declared) this.#seen.add(slot.name);
    this.#scope = {
      code,
      outer: undefined,
      names: new Map(),
      written: new Set(),
      loops: 0,
      free: new Map(),
      definite: new Set(declared),
    };
    this.#statements(program.statements);
    return code;
  }

  #statements(statements: readonly Statement[]): void {
    for (const statement of statements) this.#statement(statement);
  }

  #block(block: BlockNode): void {
    this.#statements(block.statements);
  }

  #statement(node: Statement): void {
    switch (node.kind) {
      case "Let":
        this.#let(node);
        break;
      case "Return":
        if (node.value !== null) {
          this.#expression(node.value);
          if (!this.#scope.code.isProgram) markTail(node.value);
        }
        break;
      case "ExpressionStatement":
        this.#expression(node.expression);
        break;
      case "While":
        this.#scope.loops++;
        this.#expression(node.condition);
        this.#maybe(() => this.#block(node.body));
        this.#scope.loops--;
        break;
      case "For":
        this.#for(node);
        break;
    }
  }

  #for(node: ForNode): void {
    this.#expression(node.iterable);
    const variable = new Variable("", this.#scope.code.slotCount++, false);
    node.iterator = { scope: "local", variable };
    this.#scope.loops++;
    this.#maybe(() => {
      this.#declare(node.name, undefined);
      this.#block(node.body);
    });
    this.#scope.loops--;
  }

  #let(node: LetNode): void {
    // A function may call itself; every other value is computed before its name exists.
    if (node.value.kind === "Function") {
      this.#declare(node.name, node.value);
      this.#expression(node.value);
    } else {
      this.#expression(node.value);
      this.#declare(node.name, undefined);
    }
  }

  #declare(name: IdentifierNode, literal: FunctionNode | undefined): void {
    const scope = this.#scope;
    if (scope.outer === undefined) {
      const global = this.#globals.slot(name.name);
      this.#seen.add(name.name);
      global.writes++;
      global.literal = global.writes === 1 ? literal : undefined;
      name.binding = { scope: "global", global };
      scope.definite.add(global);
      return;
    }
    const variable = scope.names.get(name.name)!;
    if (scope.written.has(variable) || scope.loops > 0) variable.changes = true;
    scope.written.add(variable);
    scope.definite.add(variable);
    name.binding = { scope: "local", variable };
  }

  /** Resolves what may not run: what it declares is not sure behind it. */
  #maybe(body: () => void): Set<Variable | GlobalSlot> {
    const before = this.#scope.definite;
    this.#scope.definite = new Set(before);
    body();
    const after = this.#scope.definite;
    this.#scope.definite = before;
    return after;
  }

  #expression(node: Expression): void {
    switch (node.kind) {
      case "Template":
        for (const part of node.parts) this.#expression(part);
        break;
      case "Identifier":
        this.#identifier(node);
        break;
      case "Prefix":
        this.#expression(node.right);
        break;
      case "Infix":
        this.#expression(node.left);
        this.#expression(node.right);
        break;
      case "Logical":
        this.#expression(node.left);
        this.#maybe(() => this.#expression(node.right));
        break;
      case "If": {
        this.#expression(node.condition);
        const first = this.#maybe(() => this.#block(node.consequence));
        if (node.alternative === null) break;
        const second = this.#maybe(() => this.#block(node.alternative!));
        for (const item of first) if (second.has(item)) this.#scope.definite.add(item);
        break;
      }
      case "Function":
        this.#function(node);
        break;
      case "Call":
        this.#expression(node.callee);
        for (const arg of node.args) this.#expression(arg);
        break;
      case "Array":
        for (const item of node.items) this.#expression(item);
        break;
      case "Hash":
        for (const [key, value] of node.pairs) {
          this.#expression(key);
          this.#expression(value);
        }
        break;
      case "Index":
        this.#expression(node.object);
        this.#expression(node.index);
        break;
      case "Assign":
        this.#assign(node);
        break;
      case "Quote":
        for (const hole of node.holes) this.#expression(hole);
        break;
    }
  }

  #assign(node: AssignNode): void {
    if (node.target.kind === "Index") {
      this.#expression(node.target);
      this.#expression(node.value);
      return;
    }
    this.#identifier(node.target, true);
    this.#expression(node.value);

    // Until a `let` has run, the assignment goes to a variable further out.
    for (let name: IdentifierNode | undefined = node.target; name; name = name.outer) {
      const binding = name.binding!;
      if (binding.scope === "global") {
        binding.global.writes++;
        binding.global.literal = undefined;
      } else if (binding.scope !== "builtin") binding.variable.changes = true;
    }
  }

  #identifier(node: IdentifierNode, assigned = false): void {
    let at = node;
    for (const { binding, definite } of this.#lookup(this.#scope, node.name)) {
      at.binding = binding;
      at.unsure = !definite;
      if (definite) return;
      const { kind, name, start, end, depth } = node;
      at = at.outer = { kind, name, start, end, depth };
    }
    this.#outermost(at, assigned);
  }

  /** A name that no function around gives a value. */
  #outermost(node: IdentifierNode, assigned: boolean): void {
    const builtin = this.#builtins.get(node.name);
    if (builtin !== undefined && !this.#seen.has(node.name) && !assigned) {
      node.binding = { scope: "builtin", value: builtin };
      return;
    }
    const global = this.#globals.slot(node.name);
    node.binding = { scope: "global", global };
    node.unsure = !this.#isDefinite(global);
  }

  #isDefinite(global: GlobalSlot): boolean {
    for (let scope: FunctionScope | undefined = this.#scope; scope; scope = scope.outer) {
      if (scope.definite.has(global)) return true;
    }
    return false;
  }

  /** The variables that a name may mean, from the inside out; the first that has a value counts. */
  #lookup(scope: FunctionScope, name: string): Meaning[] {
    if (scope.outer === undefined) return [];
    const meanings: Meaning[] = [];
    const variable = scope.names.get(name);
    if (variable !== undefined) {
      const definite = scope.definite.has(variable);
      meanings.push({ binding: { scope: "local", variable }, definite });
      if (definite) return meanings;
    }
    for (const { binding, definite } of this.#lookup(scope.outer, name)) {
      meanings.push({ binding: capture(scope, binding, definite), definite });
    }
    return meanings;
  }

  #function(node: FunctionNode): void {
    const outer = this.#scope;
    const parameters = node.parameters.map((parameter, slot) => {
      const variable = new Variable(parameter.name, slot, true);
      parameter.binding = { scope: "local", variable };
      return variable;
    });
    const name = node.name === "" ? "<anonymous>" : node.name;
    const code = new FunctionCode(name, node, this.#source, parameters);
    node.code = code;
    const names = new Map(parameters.map((variable) => [variable.name, variable]));
    for (const name of declaredIn(node.body)) {
      if (!names.has(name)) names.set(name, new Variable(name, code.slotCount++, false));
    }
    this.#scope = {
      code,
      outer,
      names,
      written: new Set(parameters),
      loops: 0,
      free: new Map(),
      definite: new Set(parameters),
    };
    this.#block(node.body);
    markTailBlock(node.body);
    this.#scope = outer;
    // A local function that names itself is captured by itself before its slot is written.
    const own = outer.names.get(node.name);
    if (own !== undefined && code.captures.some((c) => c.variable === own)) own.changes = true;
  }
}

/** One variable that a name may mean, and whether it surely has a value. */
interface Meaning {
  readonly binding: LocalBinding;
  readonly definite: boolean;
}

type LocalBinding = Extract<Binding, { scope: "local" | "free" }>;

/** The binding, inside a function, of a variable of the function around it. */
function capture(scope: FunctionScope, outer: LocalBinding, definite: boolean): LocalBinding {
  const { variable } = outer;
  variable.captured = true;
  if (!definite) variable.changes = true;
  let index = scope.free.get(variable);
  if (index === undefined) {
    index = scope.code.captures.length;
    scope.free.set(variable, index);
    const fromSlot = outer.scope === "local";
    const from = outer.scope === "local" ? variable.slot : outer.index;
    scope.code.captures.push({ variable, fromSlot, index: from });
  }
  return { scope: "free", index, variable };
}

/** The names that a function's own statements define, those in blocks among them. */
function declaredIn(body: BlockNode): Set<string> {
  const names = new Set<string>();
  const children = (node: MonkeyNode): readonly MonkeyNode[] =>
    node.kind === "Quote" ? node.holes : childrenOf(node);
  walk<MonkeyNode>(body, children, {
    enter(node) {
      if (node.kind === "Function" || node.kind === "Macro") return "skip";
      if (node.kind === "Let" || node.kind === "For") names.add(node.name.name);
      return undefined;
    },
  });
  return names;
}

function markTail(node: Expression): void {
  if (node.kind === "Call") tailCalls.add(node);
  else if (node.kind === "If") {
    markTailBlock(node.consequence);
    if (node.alternative !== null) markTailBlock(node.alternative);
  }
}

function markTailBlock(block: BlockNode): void {
  const last = block.statements.at(-1);
  if (last?.kind === "ExpressionStatement") markTail(last.expression);
}
