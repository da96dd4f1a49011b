/** Aggregates for statistics (PostgreSQL 15, table 9.59). */
import { Decimal } from "../types/decimal.ts";
import { multiply } from "../types/exact.ts";
import type { Numeric } from "../types/numeric.ts";
import type { Value } from "../types/type.ts";
import { addFloats, bounded } from "./float.ts";
import type { Library } from "./library.ts";
import type { Accumulator } from "./registry.ts";
import { squareRoot } from "./transcendental.ts";

/** Sums, and sums of products of deviations, by the stable update of Youngs and Cramer (1971). */
export class Moments implements Accumulator {
  n = 0;
  x = 0;
  y = 0;
  xx = 0;
  yy = 0;
  xy = 0;

  constructor(readonly finish: (moments: Moments) => number | null) {}

  add(y: number, x?: number): void {
    const n = ++this.n;
    const pairs = n * (n - 1) || 1;
    const dy = y * n - (this.y = addFloats(this.y, y));
    if (x === undefined) {
      this.yy = bounded(this.yy + dy * dy / pairs, this.y);
      return;
    }
    const dx = x * n - (this.x = addFloats(this.x, x));
    this.xx = bounded(this.xx + dx * dx * (1 / pairs), this.x);
    this.yy = bounded(this.yy + dy * dy * (1 / pairs), this.y);
    this.xy += dx * dy * (1 / pairs);
  }

  /** Takes in the values of another set, by the formula of Chan, Golub and LeVeque (1979). */
  merge(other: Moments): Moments {
    if (this.n === 0) return other;
    if (other.n === 0) return this;

    const pairs = this.n * other.n;
    const dx = this.x / this.n - other.x / other.n;
    const dy = this.y / this.n - other.y / other.n;
    this.n += other.n;
    this.x = addFloats(this.x, other.x);
    this.y = addFloats(this.y, other.y);
    this.xx = bounded(this.xx + other.xx + pairs * dx * dx / this.n, this.xx, other.xx);
    this.yy = bounded(this.yy + other.yy + pairs * dy * dy / this.n, this.yy, other.yy);
    this.xy = bounded(this.xy + other.xy + pairs * dx * dy / this.n, this.xy, other.xy);
    return this;
  }

  result(): Value {
    return this.n === 0 ? null : this.finish(this);
  }
}

/** Unlike `multiply`, it does not round to the largest scale of `numeric`. */
function product(a: Decimal, b: Decimal): Decimal {
  return new Decimal(multiply(a.units, b.units), a.scale + b.scale);
}

/** `lost` is the number of degrees of freedom that estimating the mean costs. */
function exactVariance(lost: number, root: boolean, isNumeric: boolean): Accumulator {
  let count = 0;
  let sum = new Decimal(0);
  let squares = sum;
  let special = false;
  return {
    add(input) {
      const value: Numeric = isNumeric ? input : new Decimal(input);
      count++;
      if (typeof value === "number") special = true;
      else [sum, squares] = [sum.add(value), squares.add(product(value, value))];
    },
    result() {
      if (count <= lost) return null;
      if (special) return NaN;
      const n = new Decimal(count);
      const spread = product(n, squares).subtract(product(sum, sum));
      if (spread.sign <= 0) return new Decimal(0);
      const variance = spread.divide(n.multiply(new Decimal(count - lost)));
      return (root ? squareRoot(variance, variance.scale) : variance).checked();
    },
  };
}

export const REGRESSION: Record<string, Moments["finish"]> = {
  regr_avgx: ({ x, n }) => x / n,
  regr_avgy: ({ y, n }) => y / n,
  regr_sxx: ({ xx }) => xx,
  regr_syy: ({ yy }) => yy,
  regr_sxy: ({ xy }) => xy,
  covar_pop: ({ xy, n }) => xy / n,
  covar_samp: ({ xy, n }) => n < 2 ? null : xy / (n - 1),
  corr: ({ xx, yy, xy }) => xx === 0 || yy === 0 ? null : xy / Math.sqrt(xx * yy),
  regr_r2: ({ xx, yy, xy }) => xx === 0 ? null : yy === 0 ? 1 : xy * xy / (xx * yy),
  regr_slope: ({ xx, xy }) => xx === 0 ? null : xy / xx,
  regr_intercept: ({ n, x, y, xx, xy }) => xx === 0 ? null : (y - x * xy / xx) / n,
};

/** The variance or the standard deviation of floats, by the name of its aggregate. */
export function spreadOf(name: string): Moments["finish"] {
  const lost = name.endsWith("pop") ? 0 : 1;
  const root = name.startsWith("stddev");
  return ({ n, yy }) => n <= lost ? null : root ? Math.sqrt(yy / (n - lost)) : yy / (n - lost);
}

export function defineStatistics(library: Library): void {
  for (const name of ["var_pop", "var_samp|variance", "stddev_pop", "stddev_samp|stddev"]) {
    const lost = name.endsWith("pop") ? 0 : 1;
    const root = name.startsWith("stddev");
    for (const type of ["int2", "int4", "int8", "numeric"]) {
      library.aggregate(
        `${name}(${type}) -> numeric`,
        () => () => exactVariance(lost, root, type === "numeric"),
      );
    }
    const finish = spreadOf(name);
    for (const type of ["float4", "float8"]) {
      library.aggregate(`${name}(${type}) -> float8`, () => () => new Moments(finish));
    }
  }
  for (const [name, finish] of Object.entries(REGRESSION)) {
    library.aggregate(`${name}(float8, float8) -> float8`, () => () => new Moments(finish));
  }
}
