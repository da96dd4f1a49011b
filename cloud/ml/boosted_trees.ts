/** Gradient-boosted decision trees. */
import { turnIfDue } from "../../_internal/event_loop.ts";
import { checkOptions, checkValue, integer, oneOf } from "../../_internal/options.ts";
import { lambdaRank, logLoss, type Objective, squaredError } from "./_objectives.ts";
import {
  countClasses,
  type Grid,
  gridOf,
  indexOfLargest,
  invalidData,
  type LabeledRows,
  probabilitiesOf,
  type Row,
  targetsOf,
} from "./_rows.ts";
import {
  type History,
  noteValidation,
  pause,
  ProgressBar,
  TRAINING_RULES,
  type TrainingOptions,
} from "./_training.ts";
import { descend, NODE_SIZE, TreeGrower } from "./_tree_growth.ts";
import { Random } from "./random.ts";
import { damaged, decodeModel, encodeModel } from "./safetensors.ts";

/** The kind of target: a number, a class number from 0, or a grade of relevance from 0 (LambdaMART). */
export type Task = "regression" | "classification" | "ranking";

/** Examples for boosting. */
export interface BoostingData extends LabeledRows {
  /** For ranking: the number of rows of each query, whose rows follow each other. */
  groups?: readonly number[];
  /** For ranking and regression: each row's score from another model. The trees learn what to add to it. */
  baseScores?: ArrayLike<number>;
}

/** The size and pace of boosting. */
export interface TreeOptions extends TrainingOptions {
  /** The number of rounds. Each adds a tree, or one for each of three or more classes. Default 100. */
  rounds?: number;
  /** The factor of each tree. Default 0.1. */
  learningRate?: number;
  /** The most splits from a root to a leaf. Default 5. */
  maxDepth?: number;
  /** The fewest rows in a leaf. Default 20, or a twentieth of the rows if that is less. */
  minLeafRows?: number;
  /** The L2 penalty on the leaves' values. Default 1. */
  l2?: number;
  /** The share of the rows that each tree sees. Default 1. */
  subsample?: number;
}

/** Options of {@linkcode BoostedTrees.train}. */
export interface BoostingOptions extends TreeOptions {
  /** The kind of target. */
  task: Task;
  /** Examples that are only measured, after each round. */
  validation?: BoostingData;
  /** Stop after this many rounds without a lower validation loss, and keep the trees up to the best round. */
  patience?: number;
}

export const TREE_RULES = {
  ...TRAINING_RULES,
  rounds: integer(1),
  learningRate: "positive",
  maxDepth: integer(1, 16),
  minLeafRows: integer(1),
  l2: "positive",
  subsample: {
    expected: "a number above 0 and at most 1",
    isRange: true,
    test: (value: unknown): boolean => typeof value === "number" && value > 0 && value <= 1,
  },
} as const;

const OWNER = "BoostedTrees.train()";
const TASK = oneOf("regression", "classification", "ranking");
const RULES = { ...TREE_RULES, task: TASK, validation: "object", patience: integer(1) } as const;
const MAX_GRADE = 30;
const MAX_NODES = 2 ** 24;

/** Trees as they are stored. Tree number t adds to output t modulo the number of outputs. */
interface Forest {
  readonly task: Task;
  readonly width: number;
  readonly start: readonly number[];
  readonly roots: readonly number[];
  readonly nodes: Float64Array;
}

function objectiveOf(task: Task, data: BoostingData, classes: number): Objective {
  const { rows: { length }, targets, groups } = data;
  if ((task === "ranking") !== (groups !== undefined)) {
    throw invalidData(OWNER, 'ranking needs "groups", and only ranking takes them');
  }
  if (task === "regression") return squaredError(targetsOf(OWNER, targets, length));
  if (groups === undefined) {
    if (data.baseScores) throw invalidData(OWNER, 'classification takes no "baseScores"');
    return logLoss(targetsOf(OWNER, targets, length, classes), classes);
  }
  const total = groups.reduce(
    (sum, size) => sum + checkValue(OWNER, "groups", size, integer(0)),
    0,
  );
  if (total !== length) throw invalidData(OWNER, `the groups have ${total} rows, not ${length}`);
  return lambdaRank(targetsOf(OWNER, targets, length, MAX_GRADE + 1), groups);
}

/** Examples with the scores that the trees so far give them. */
class Scored {
  readonly grid: Grid;
  readonly start: number[];
  readonly gradients: Float64Array[];
  readonly hessians: Float64Array[];
  readonly #objective: Objective;
  readonly #scores: Float64Array[];

  constructor(task: Task, data: BoostingData, classes: number, training?: Scored) {
    checkOptions(OWNER, data, {
      rows: "array",
      targets: "any",
      groups: "array",
      baseScores: "any",
    });
    this.grid = gridOf(OWNER, data.rows, { width: training?.grid.width, mayMiss: true });
    const { count } = this.grid;
    if (count === 0) throw invalidData(OWNER, "the validation data has no rows");
    const base = data.baseScores && targetsOf(OWNER, data.baseScores, count);
    this.#objective = objectiveOf(task, data, classes);
    this.start = training?.start ?? (base ? [0] : this.#objective.start());
    this.#scores = this.start.map((score) => base ?? new Float64Array(count).fill(score));
    this.gradients = this.start.map(() => new Float64Array(count));
    this.hessians = this.start.map(() => new Float64Array(count));
  }

  add(nodes: readonly number[], root: number, output: number): void {
    const { values, count, width } = this.grid, scores = this.#scores[output]!;
    for (let row = 0; row < count; row++) scores[row]! += descend(nodes, root, values, row * width);
  }

  /** Returns the loss, and updates the derivatives. */
  evaluate(): number {
    return this.#objective.evaluate(this.#scores, this.gradients, this.hessians);
  }
}

function classesOf(sets: readonly BoostingData[]): number {
  return Math.max(
    ...sets.map(({ rows, targets }) =>
      countClasses(targetsOf(OWNER, targets, rows?.length, Infinity))
    ),
  );
}

/** Checks that every walk from a root ends in a leaf. */
function isSound({ task, width, start, roots, nodes }: Forest): boolean {
  const count = nodes.length / NODE_SIZE;
  if (!TASK.test(task) || !integer(1).test(width) || !Number.isInteger(count)) return false;
  if (!Array.isArray(start) || start.length === 0 || !start.every(Number.isFinite)) return false;
  for (let node = 0; node < count; node++) {
    const feature = nodes[node * NODE_SIZE]!, left = nodes[node * NODE_SIZE + 2]!;
    const isSplit = Number.isInteger(feature) && feature >= 0 && feature < width &&
      Number.isInteger(left) && left > node && left + 1 < count;
    if (feature !== -1 && !isSplit) return false;
  }
  return roots.every(integer(0, count - 1).test);
}

/** Writes trees with the settings of the model that holds them. */
export let encodeTrees: (
  kind: string,
  trees: BoostedTrees,
  more?: object,
) => Uint8Array<ArrayBuffer>;
/** Reads a file of {@linkcode encodeTrees}. */
export let decodeTrees: (
  kind: string,
  bytes: Uint8Array,
) => [BoostedTrees, Record<string, unknown>];

/**
 * Gradient-boosted trees for regression, classification and ranking. Features need no scaling and
 * may be missing.
 *
 * @example
 * ```ts
 * import { BoostedTrees } from "@groundwork/std/cloud/ml";
 * import { assertEquals } from "@std/assert";
 *
 * const data = { rows: [[1], [2], [8], [9]], targets: [0, 0, 1, 1] };
 * const trees = await BoostedTrees.train(data, { task: "classification" });
 * assertEquals(trees.predict([7]), 1);
 * ```
 */
export class BoostedTrees {
  /** The mean squared error, the log loss or 1 − nDCG@10 after each round. Empty in a loaded model. */
  readonly history: History;
  readonly #forest: Forest;

  static {
    encodeTrees = (kind, trees, more) => {
      const { roots, nodes, ...settings } = trees.#forest;
      return encodeModel(kind, { ...settings, ...more }, {
        roots: { shape: [roots.length], data: Float64Array.from(roots) },
        nodes: { shape: [nodes.length / NODE_SIZE, NODE_SIZE], data: nodes },
      });
    };
    decodeTrees = (kind, bytes) => {
      const { settings: { task, width, start, ...more }, arrays } = decodeModel(kind, bytes);
      const roots = arrays.roots && [...arrays.roots.data], nodes = arrays.nodes?.data;
      const forest = { task, width, start, roots, nodes } as Forest;
      if (!roots || !nodes || !isSound(forest)) throw damaged("the trees are malformed");
      return [new BoostedTrees(forest, { loss: [], validationLoss: [], kept: 0 }), more];
    };
  }

  private constructor(forest: unknown, history: History) {
    this.#forest = forest as Forest;
    this.history = history;
  }

  /** Grows the trees. Throws an {@linkcode MlError} (`invalid_data`, `shape_mismatch`) that names a row that does not fit. */
  static async train(data: BoostingData, options: BoostingOptions): Promise<BoostedTrees> {
    options = checkOptions(OWNER, options, RULES, { required: ["task"] });
    const { task, validation, patience, signal, rounds = 100, subsample = 1 } = options;
    if (patience !== undefined && validation === undefined) {
      throw new TypeError(`Cannot use ${OWNER}: "patience" needs "validation"`);
    }
    const classes = task === "classification" ? classesOf([data, validation ?? data]) : 0;
    const training = new Scored(task, data, classes), { grid, start } = training;
    const heldOut = validation && new Scored(task, validation, classes, training);
    const grower = new TreeGrower(grid, {
      learningRate: options.learningRate ?? 0.1,
      maxDepth: options.maxDepth ?? 5,
      minLeafRows: options.minLeafRows ?? Math.min(20, Math.ceil(grid.count / 20)),
      l2: options.l2 ?? 1,
    });
    for (const _ of grower.prepare()) await pause(signal);
    const { nodes } = grower, roots: number[] = [], random = new Random(options.seed ?? 0);
    const history: History = { loss: [], validationLoss: [], kept: 0 };
    const all = new Int32Array(grid.count).map((_, row) => row);
    using bar = new ProgressBar(options.progress);
    training.evaluate();
    for (let round = 1; round <= rounds; round++) {
      const sample = all.filter(() => subsample === 1 || random.next() < subsample);
      for (const [output, gradients] of training.gradients.entries()) {
        const root = nodes.length / NODE_SIZE;
        for (const cells of grower.grow(sample.slice(), gradients, training.hessians[output]!)) {
          const turn = turnIfDue(cells >> 10);
          if (turn) await turn;
        }
        roots.push(root);
        for (const set of [training, heldOut]) set?.add(nodes, root, output);
        await pause(signal);
      }
      if (nodes.length > MAX_NODES * NODE_SIZE) {
        throw new RangeError(`Cannot use ${OWNER}: the trees exceed ${MAX_NODES} nodes`);
      }
      history.loss.push(training.evaluate());
      if (heldOut) noteValidation(history, heldOut.evaluate());
      bar.show(round, rounds, `loss ${history.loss.at(-1)!.toPrecision(4)}`);
      if (patience && round - history.kept >= patience) break;
    }
    if (!patience) history.kept = history.loss.length;
    const [firstDropped = nodes.length] = roots.splice(history.kept * start.length);
    const kept = Float64Array.from(nodes.slice(0, firstDropped * NODE_SIZE));
    return new BoostedTrees({ task, width: grid.width, start, roots, nodes: kept }, history);
  }

  /** Reads a file of `save()`. Throws an {@linkcode MlError} (`invalid_weights`) if it is damaged. */
  static load(bytes: Uint8Array): BoostedTrees {
    return decodeTrees("BoostedTrees", bytes)[0];
  }

  /** The kind of target. */
  get task(): Task {
    return this.#forest.task;
  }

  /** The number of features in a row. */
  get width(): number {
    return this.#forest.width;
  }

  /** Returns a row's value, its likeliest class, or its score for ranking. */
  predict(row: Row): number {
    if (this.task === "classification") return indexOfLargest(this.probabilities(row));
    return this.#scores(row)[0]!;
  }

  /** Returns the probability of each class. */
  probabilities(row: Row): number[] {
    if (this.task === "classification") return probabilitiesOf(this.#scores(row));
    throw new TypeError(`Cannot give probabilities: the trees were trained for ${this.task}`);
  }

  /** Returns the model as a safetensors file. */
  save(): Uint8Array<ArrayBuffer> {
    return encodeTrees("BoostedTrees", this);
  }

  #scores(row: Row): number[] {
    const { width, start, roots, nodes } = this.#forest, scores = [...start];
    const { values } = gridOf("predict()", [row], { width, mayMiss: true });
    for (let tree = 0; tree < roots.length; tree++) {
      scores[tree % scores.length]! += descend(nodes, roots[tree]!, values, 0);
    }
    return scores;
  }
}
