/** The static methods, constants and constructors that a script may name. */
import { systemClock } from "../../../_internal/time.ts";
import { join, putAll, sort } from "./_methods.ts";
import { DATE_CONSTANTS, DATE_FUNCTIONS, DateTime } from "./dates.ts";
import {
  asDouble,
  asString,
  type Budget,
  cannotCast,
  cast,
  compare,
  equals,
  HostObject,
  itemsOf,
  ScriptError,
  toText,
  type Value,
} from "./values.ts";

export type Static = (parameters: Value[], budget: Budget) => Value;

const MATH = "abs acos asin atan atan2 cbrt ceil cos cosh exp expm1 floor hypot log log10 log1p " +
  "max min pow sin sinh sqrt tan tanh";

function notANumber(text: string): ScriptError {
  return new ScriptError(`For input string: "${text.slice(0, 100)}"`, "number_format_exception");
}

function integerParser(bits: number): Static {
  return ([given]) => {
    const text = typeof given === "bigint" ? `${given}` : asString(given);
    if (!/^[-+]?\d{1,19}$/.test(text)) throw notANumber(text);
    if (BigInt.asIntN(bits, BigInt(text)) !== BigInt(text)) throw notANumber(text);
    return BigInt(text);
  };
}

function parseDouble([given]: Value[]): number {
  if (typeof given !== "string") return asDouble(given);
  if (given.trim() === "" || Number.isNaN(Number(given))) throw notANumber(given);
  return Number(given);
}

function asList(value: Value | undefined): Value[] {
  if (Array.isArray(value)) return value;
  throw cannotCast(value, "List");
}

class StringBuilder extends HostObject {
  readonly className = "StringBuilder";
  #text = "";

  constructor(readonly budget: Budget) {
    super();
  }

  call(method: string, [part = null]: Value[]): Value | undefined {
    if (method === "length") return BigInt(this.#text.length);
    if (method !== "append") return undefined;
    const text = toText(part, this.budget);
    this.budget.allocate(text.length);
    this.#text += text;
    return this;
  }

  override toString(): string {
    return this.#text;
  }
}

/** A number in place of a collection is a capacity. */
const newList: Static = ([items], budget) =>
  typeof items === "object" ? itemsOf(items, budget) : [];
const newSet: Static = (parameters, budget) =>
  new Set((newList(parameters, budget) as Value[]).map((item) => budget.scan(item)));
const newMap: Static = ([other], budget) => {
  const map = new Map<Value, Value>();
  if (typeof other === "object") putAll(map, other, budget);
  return map;
};
const text: Static = ([value = null], budget) => toText(value, budget);
const order: Static = ([a = null, b = null]) => BigInt(compare(a, b));

function doubles(compute: (...numbers: number[]) => number): Static {
  return (parameters) => compute(...parameters.map(asDouble));
}

/** The functions of `script_score`, such as `decayNumericExp(origin, scale, offset, decay, value)`. */
function decay(shape: (distance: number, decay: number) => number): Static {
  return doubles((origin, scale, offset, rate, value) =>
    shape(Math.max(0, Math.abs(value - origin) - offset) / scale, rate)
  );
}

export const STATICS: ReadonlyMap<string, Static> = new Map(Object.entries<Static>({
  ...Object.fromEntries(
    MATH.split(" ").map((name) => [`Math.${name}`, doubles(Math[name as "max"])]),
  ),
  ...Object.fromEntries(
    Object.entries(DATE_FUNCTIONS).map((
      [name, run],
    ) => [name, (values: Value[]) => run(...values)]),
  ),
  "Math.signum": doubles(Math.sign),
  "Math.toRadians": doubles((degrees) => degrees / 180 * Math.PI),
  "Math.toDegrees": doubles((radians) => radians * 180 / Math.PI),
  "Math.random": () => Math.random(),
  "Math.round": ([number]) => cast(Math.round(asDouble(number)), "long", true),
  "Integer.parseInt": integerParser(32),
  "Integer.valueOf": integerParser(32),
  "Long.parseLong": integerParser(64),
  "Long.valueOf": integerParser(64),
  "Double.parseDouble": parseDouble,
  "Double.valueOf": parseDouble,
  "Float.parseFloat": (parameters) => Math.fround(parseDouble(parameters)),
  "Double.isNaN": ([number]) => Number.isNaN(asDouble(number)),
  "Boolean.parseBoolean": ([given]) => typeof given === "string" && /^true$/i.test(given),
  "Integer.compare": order,
  "Long.compare": order,
  "Double.compare": order,
  "Integer.toString": text,
  "Long.toString": text,
  "Double.toString": text,
  "String.valueOf": text,
  "String.join": ([separator, items], budget) =>
    join(itemsOf(items, budget), asString(separator), budget),
  "Objects.equals": ([a = null, b = null], budget) => equals(a, b, budget),
  "Objects.isNull": ([value]) => value === null,
  "Objects.nonNull": ([value]) => value !== null,
  "Arrays.asList": ([items], budget) => itemsOf(items, budget),
  "Collections.emptyList": () => [],
  "Collections.emptyMap": () => new Map(),
  "Collections.singleton": (items) => new Set(items),
  "Collections.singletonList": (items) => items,
  "Collections.sort": ([list, by], budget) => sort(asList(list), by, budget),
  "Collections.reverse": ([list], budget) => {
    budget.step(asList(list).length);
    return asList(list).reverse();
  },
  "Collections.min": ([items], budget) => sort(itemsOf(items, budget), null, budget)[0] ?? null,
  "Collections.max": ([items], budget) => sort(itemsOf(items, budget), null, budget).at(-1) ?? null,
  "Collectors.toList": () => (items) => items,
  "Collectors.toSet": () => (items) => new Set(asList(items)),
  "Collectors.joining": ([separator = ""], budget) => (items) =>
    join(asList(items), asString(separator), budget),
  "System.currentTimeMillis": () => BigInt(systemClock.now()),
  "new Date": ([ms]) =>
    new DateTime(ms === undefined ? systemClock.now() : asDouble(ms), "Z", true),
  "new ArrayList": newList,
  "new LinkedList": newList,
  "new HashSet": newSet,
  "new LinkedHashSet": newSet,
  "new HashMap": newMap,
  "new LinkedHashMap": newMap,
  "new StringBuilder": ([start], budget) =>
    new StringBuilder(budget).call("append", [typeof start === "string" ? start : ""])!,
  saturation: doubles((value, pivot) => value / (pivot + value)),
  sigmoid: doubles((value, pivot, power) => value ** power / (pivot ** power + value ** power)),
  decayNumericLinear: decay((distance, rate) => Math.max(0, 1 - distance * (1 - rate))),
  decayNumericExp: decay((distance, rate) => rate ** distance),
  decayNumericGauss: decay((distance, rate) => rate ** (distance * distance)),
}));

export const CONSTANTS: ReadonlyMap<string, Value> = new Map([
  ...DATE_CONSTANTS,
  ["Math.PI", Math.PI],
  ["Math.E", Math.E],
  ["Integer.MAX_VALUE", 2n ** 31n - 1n],
  ["Integer.MIN_VALUE", -(2n ** 31n)],
  ["Long.MAX_VALUE", 2n ** 63n - 1n],
  ["Long.MIN_VALUE", -(2n ** 63n)],
  ["Double.MAX_VALUE", Number.MAX_VALUE],
  ["Double.MIN_VALUE", Number.MIN_VALUE],
  ["Double.NaN", NaN],
  ["Double.POSITIVE_INFINITY", Infinity],
  ["Double.NEGATIVE_INFINITY", -Infinity],
  ["Locale.ROOT", ""],
]);
