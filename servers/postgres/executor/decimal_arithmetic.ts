// Sums and products of `numeric(p, s)` columns are computed on their units as floats, which is exact for as
// long as every step is a safe integer. Any other value takes the general path.
import type { Expr } from "../plan/expr.ts";
import { isConstant, tryEvaluate } from "../planner/folding.ts";
import { taskOf } from "../state/wait.ts";
import { Decimal } from "../types/decimal.ts";
import { numeric, scaleOf } from "../types/numeric.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler } from "./compiler.ts";

const MAX_DEPTH = 4;
const MAX_SCALE = 15;

interface Units {
  code: Code;
  scale: number;
}

class UnitsCompiler {
  /** The tests that must pass, in order. They also compute the steps. */
  readonly guards: Code[] = [];

  constructor(readonly c: Compiler) {}

  compile(expr: Expr, depth: number): Units | undefined {
    if (expr.type !== numeric || depth > MAX_DEPTH) return undefined;
    if (expr.kind === "slot") return this.#column(this.c.read(expr.slot), expr.typmod ?? -1);
    if (isConstant(expr)) {
      const value = tryEvaluate(expr);
      if (!(value instanceof Decimal) || typeof value.units !== "number") return undefined;
      return { code: this.c.constant(value.units), scale: value.scale };
    }
    const symbol = expr.kind === "call" && !taskOf(expr.run) &&
      ["+", "-", "*"].find((one) => one === expr.id);
    const [a, b] = symbol ? expr.args.map((arg) => this.compile(arg, depth + 1)) : [];
    if (!a || !b || a.scale + b.scale > MAX_SCALE) return undefined;
    if (symbol === "*") {
      return { code: this.#step(`${a.code} * ${b.code}`), scale: a.scale + b.scale };
    }
    const scale = Math.max(a.scale, b.scale);
    return {
      code: this.#step(`${this.#rescaled(a, scale)} ${symbol} ${this.#rescaled(b, scale)}`),
      scale,
    };
  }

  #column(value: Code, typmod: number): Units | undefined {
    if (typmod < 0) return undefined;
    const scale = Math.max(0, scaleOf(typmod));
    this.guards.push(`${value}?.scale === ${scale} && typeof ${value}.units === "number"`);
    return { code: `${value}.units`, scale };
  }

  #rescaled({ code, scale }: Units, wanted: number): Code {
    return scale === wanted ? code : this.#step(`${code} * 1e${wanted - scale}`);
  }

  #step(code: Code): Code {
    const result = this.c.temporary();
    this.guards.push(`Math.abs(${result} = ${code}) <= ${Number.MAX_SAFE_INTEGER}`);
    return result;
  }
}

/** Puts the fast path, if the expression has one, before its `general` code. */
export function withDecimalArithmetic(c: Compiler, expr: Expr, general: Code): Code {
  const compiler = new UnitsCompiler(c);
  const units = compiler.compile(expr, 0);
  if (!units || compiler.guards.length === 0) return general;
  // Adding 0 turns -0 into 0.
  return c.js`(${
    compiler.guards.join(" && ")
  } ? new ${Decimal}(${units.code} + 0, ${units.scale}) : ${general})`;
}
