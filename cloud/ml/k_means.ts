/** Clustering by k-means. */
import { turnIfDue } from "../../_internal/event_loop.ts";
import { checkOptions, integer } from "../../_internal/options.ts";
import { type Grid, gridOf, indexOfLargest, invalidData, meanOf, type Row } from "./_rows.ts";
import { pause, ProgressBar, TRAINING_RULES, type TrainingOptions } from "./_training.ts";
import { Random } from "./random.ts";
import { arrayOfRows, damaged, decodeModel, encodeModel, rowsOfArray } from "./safetensors.ts";

/** Options of {@linkcode KMeans.train}. */
export interface KMeansOptions extends TrainingOptions {
  /** The number of clusters. */
  clusters: number;
  /** The number of runs from different starts, of which the best is kept. Default 3. */
  restarts?: number;
  /** The most iterations of a run. Default 100. */
  maxIterations?: number;
}

const RULES = {
  ...TRAINING_RULES,
  clusters: integer(1),
  restarts: integer(1),
  maxIterations: integer(1),
} as const;

function squaredDistance(center: readonly number[], values: Float64Array, at: number): number {
  let sum = 0;
  for (let i = 0; i < center.length; i++) {
    const difference = center[i]! - values[at + i]!;
    sum += difference * difference;
  }
  return sum;
}

/** One run of Lloyd's algorithm. */
class Run {
  readonly centers: number[][] = [];
  /** Each row's nearest center, and its squared distance. */
  readonly owners: Int32Array;
  readonly distances: Float64Array;
  readonly #grid: Grid;

  constructor(grid: Grid) {
    this.#grid = grid;
    this.owners = new Int32Array(grid.count);
    this.distances = new Float64Array(grid.count).fill(Infinity);
  }

  /** Adds a center at a row that is drawn by its squared distance (k-means++). */
  addCenter(random: Random): void {
    const { values, count, width } = this.#grid;
    let row = 0;
    if (this.centers.length === 0) row = Math.floor(random.next() * count);
    else {
      let left = random.next() * meanOf(this.distances) * count;
      while (row < count - 1 && (left -= this.distances[row]!) >= 0) row++;
    }
    this.claim(this.centers.push([...values.subarray(row * width, (row + 1) * width)]) - 1);
  }

  /** Gives a center the rows that it is nearer to than their owner. */
  claim(cluster: number): void {
    const { values, count, width } = this.#grid, center = this.centers[cluster]!;
    for (let row = 0; row < count; row++) {
      const distance = squaredDistance(center, values, row * width);
      if (distance >= this.distances[row]!) continue;
      this.distances[row] = distance;
      this.owners[row] = cluster;
    }
  }

  /** Moves each center to the mean of its rows, and returns whether any moved. */
  move(): boolean {
    const { values, width } = this.#grid;
    const sums = this.centers.map(() => new Float64Array(width)), sizes = sums.map(() => 0);
    this.owners.forEach((cluster, row) => {
      sizes[cluster]!++;
      for (let i = 0; i < width; i++) sums[cluster]![i]! += values[row * width + i]!;
    });
    let hasMoved = false;
    for (const [cluster, size] of sizes.entries()) {
      if (size === 0) continue;
      const mean = Array.from(sums[cluster]!, (sum) => sum / size);
      hasMoved ||= mean.some((value, i) => value !== this.centers[cluster]![i]);
      this.centers[cluster] = mean;
    }
    return hasMoved;
  }
}

/** Clusters by Euclidean distance, so features should have similar scales. A large `distance()` marks an outlier. */
export class KMeans {
  /** The center of each cluster. */
  readonly centers: readonly (readonly number[])[];

  private constructor(centers: number[][]) {
    this.centers = centers;
  }

  /** Finds the centers. */
  static async train(rows: readonly Row[], options: KMeansOptions): Promise<KMeans> {
    const owner = "KMeans.train()";
    options = checkOptions(owner, options, RULES, {
      required: ["clusters"],
      aliases: { k: "clusters" },
    });
    const { clusters, restarts = 3, maxIterations = 100, signal } = options;
    const grid = gridOf(owner, rows), random = new Random(options.seed ?? 0);
    if (clusters > grid.count) {
      throw invalidData(owner, `${grid.count} rows are too few for ${clusters} clusters`);
    }
    using bar = new ProgressBar(options.progress);
    let best: Run | undefined;
    for (let restart = 0; restart < restarts; restart++) {
      const run = new Run(grid);
      while (run.centers.length < clusters) {
        await pause(signal);
        run.addCenter(random);
      }
      for (let iteration = 0; iteration < maxIterations && run.move(); iteration++) {
        run.distances.fill(Infinity);
        for (let cluster = 0; cluster < clusters; cluster++) {
          run.claim(cluster);
          await turnIfDue(grid.values.length >> 10);
        }
        await pause(signal);
        bar.show(restart, restarts, `iteration ${iteration + 1}`);
      }
      if (best === undefined || meanOf(run.distances) < meanOf(best.distances)) best = run;
    }
    return new KMeans(best!.centers);
  }

  /** Reads a file of `save()`. Throws an {@linkcode MlError} (`invalid_weights`) if it is damaged. */
  static load(bytes: Uint8Array): KMeans {
    const centers = rowsOfArray(decodeModel("KMeans", bytes).arrays.centers);
    if (centers.length === 0) throw damaged("the centers are malformed");
    return new KMeans(centers);
  }

  /** Returns the number of the nearest cluster. */
  predict(row: Row): number {
    return indexOfLargest(this.#distances(row).map((distance) => -distance));
  }

  /** Returns the distance to the nearest center. */
  distance(row: Row): number {
    return Math.sqrt(this.#distances(row).reduce((a, b) => Math.min(a, b)));
  }

  /** Returns the model as a safetensors file. */
  save(): Uint8Array<ArrayBuffer> {
    return encodeModel("KMeans", {}, { centers: arrayOfRows(this.centers) });
  }

  #distances(row: Row): number[] {
    const { values } = gridOf("predict()", [row], { width: this.centers[0]!.length });
    return this.centers.map((center) => squaredDistance(center, values, 0));
  }
}
