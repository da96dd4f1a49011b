/** Convolution and pooling of images `[batch, channels, height, width]`. */
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { apply, columnsOf, multiply, rowsOf } from "./_kernels.ts";
import { allocate, release } from "./_pool.ts";
import { mismatch, type Shape } from "./_shapes.ts";
import { checkTensor, record, type Tensor } from "./tensor.ts";

/** Options of a convolution. */
export interface ConvolutionOptions {
  /** The distance between windows. Default 1. */
  stride?: number;
  /** The number of zeros added on each side. Default 0. */
  padding?: number;
}

/** Options of pooling. */
export interface PoolOptions {
  /** The distance between windows. Default: their size. */
  stride?: number;
}

export const CONVOLUTION_RULES = { stride: integer(1), padding: integer(0) };

/** The windows over one channel. */
interface Windows {
  readonly height: number;
  readonly width: number;
  /** The number of windows, and of pixels in a window and in the channel. */
  readonly count: number;
  readonly taps: number;
  readonly pixels: number;
  /** The pixel under each tap of each window, `[taps, count]`; -1 in the padding. */
  readonly places: Int32Array;
}

function windowsOf(
  name: string,
  image: Shape,
  kernel: Shape,
  stride: number,
  padding: number,
): Windows {
  if (image.length !== 4) {
    throw mismatch(name, image, kernel, "images must be [batch, channels, height, width]");
  }
  const [rows, columns] = image.slice(2) as [number, number];
  const [tapRows, tapColumns] = kernel.slice(-2) as [number, number];
  const height = Math.floor((rows + 2 * padding - tapRows) / stride) + 1;
  const width = Math.floor((columns + 2 * padding - tapColumns) / stride) + 1;
  if (height < 1 || width < 1) throw mismatch(name, image, kernel, "the window exceeds the image");
  const count = height * width, taps = tapRows * tapColumns, places = new Int32Array(taps * count);
  for (let tap = 0, at = 0; tap < taps; tap++) {
    for (let i = 0; i < height; i++) {
      const y = i * stride + Math.floor(tap / tapColumns) - padding;
      for (let j = 0; j < width; j++) {
        const x = j * stride + tap % tapColumns - padding;
        places[at++] = y < 0 || y >= rows || x < 0 || x >= columns ? -1 : y * columns + x;
      }
    }
  }
  return { height, width, count, taps, pixels: rows * columns, places };
}

/** Writes the windows of an image as the columns of a matrix (im2col). */
function unfold(columns: Float32Array, image: Float32Array, { places, pixels }: Windows): void {
  for (let first = 0, to = 0; first < image.length; first += pixels) {
    for (let i = 0; i < places.length; i++) {
      const place = places[i]!;
      columns[to++] = place < 0 ? 0 : image[first + place]!;
    }
  }
}

/** The transpose of {@linkcode unfold}: adds columns to the image. */
function fold(image: Float32Array, columns: Float32Array, { places, pixels }: Windows): void {
  for (let first = 0, from = 0; first < image.length; first += pixels) {
    for (let i = 0; i < places.length; i++, from++) {
      const place = places[i]!;
      if (place >= 0) image[first + place]! += columns[from]!;
    }
  }
}

/**
 * Slides filters `[out, in, height, width]` over images `[batch, in, height, width]`, as PyTorch's
 * `conv2d` does. Each image takes one matrix product.
 */
export function conv2d(images: Tensor, weight: Tensor, options: ConvolutionOptions = {}): Tensor {
  const name = "conv2d()";
  const { stride = 1, padding = 0 } = checkOptions(name, options, CONVOLUTION_RULES);
  const { shape } = checkTensor(name, images), kernel = checkTensor(name, weight).shape;
  if (kernel.length !== 4 || (shape.length === 4 && kernel[1] !== shape[1])) {
    throw mismatch(name, shape, kernel, "filters must be [out, channels, height, width]");
  }
  const windows = windowsOf(name, shape, kernel, stride, padding), { count } = windows;
  const batch = shape[0]!, filters = kernel[0]!, depth = kernel[1]! * windows.taps;
  const part = (data: Float32Array, index: number) =>
    data.subarray(index * data.length / batch, (index + 1) * data.length / batch);
  const eachImage = (visit: (index: number, columns: Float32Array) => void) => {
    const columns = allocate(depth * count);
    for (let index = 0; index < batch; index++) visit(index, columns);
    release(columns);
  };
  const out = allocate(batch * filters * count), pixels = images.data;
  const bank = rowsOf(weight.data, depth);
  eachImage((index, columns) => {
    unfold(columns, part(pixels, index), windows);
    multiply(part(out, index), bank, rowsOf(columns, count), [filters, depth, count]);
  });
  const ofImages = ({ data }: Tensor) => {
    const sums = allocate(images.size).fill(0), bank = columnsOf(weight.data, depth);
    eachImage((index, columns) => {
      multiply(columns, bank, rowsOf(part(data, index), count), [depth, filters, count]);
      fold(part(sums, index), columns, windows);
    });
    return record(name, sums, shape);
  };
  const ofWeight = ({ data }: Tensor) => {
    const sums = allocate(weight.size).fill(0), term = allocate(weight.size), pixels = images.data;
    eachImage((index, columns) => {
      unfold(columns, part(pixels, index), windows);
      const outer = rowsOf(part(data, index), count);
      multiply(term, outer, columnsOf(columns, count), [filters, count, depth]);
      apply("add", [sums, sums, term]);
    });
    release(term);
    return record(name, sums, kernel);
  };
  const outShape = [batch, filters, windows.height, windows.width];
  return record(name, out, outShape, [images, ofImages], [weight, ofWeight]);
}

function poolWindows(name: string, images: Tensor, size: number, options: PoolOptions): Windows {
  checkValue(name, "size", size, integer(1));
  const { stride = size } = checkOptions(name, options, { stride: integer(1) });
  return windowsOf(name, checkTensor(name, images).shape, [size, size], stride, 0);
}

/** Takes the largest value of each square window of `size` pixels a side. */
export function maxPool2d(images: Tensor, size: number, options: PoolOptions = {}): Tensor {
  const name = "maxPool2d()";
  const { height, width, count, pixels, places } = poolWindows(name, images, size, options);
  const { data, shape } = images, out = allocate(data.length / pixels * count);
  for (let first = 0, to = 0; first < data.length; first += pixels) {
    for (let window = 0; window < count; window++) {
      let largest = -Infinity;
      for (let at = window; at < places.length; at += count) {
        largest = Math.max(largest, data[first + places[at]!]!);
      }
      out[to++] = largest;
    }
  }
  const result: Tensor = record(name, out, [shape[0]!, shape[1]!, height, width], [images, (g) => {
    const { data } = images, largest = result.data, outer = g.data;
    const sums = allocate(data.length).fill(0);
    for (let first = 0, from = 0; first < data.length; first += pixels) {
      for (let window = 0; window < count; window++, from++) {
        let at = window;
        while (at + count < places.length && data[first + places[at]!] !== largest[from]) {
          at += count;
        }
        sums[first + places[at]!]! += outer[from]!;
      }
    }
    return record(name, sums, shape);
  }]);
  return result;
}

/** Takes the mean of each square window of `size` pixels a side. */
export function avgPool2d(images: Tensor, size: number, options: PoolOptions = {}): Tensor {
  const name = "avgPool2d()", windows = poolWindows(name, images, size, options);
  const { shape } = images, planes = shape[0]! * shape[1]!;
  const columns = allocate(planes * windows.places.length);
  unfold(columns, images.data, windows);
  const unfolded = [shape[0]!, shape[1]!, windows.taps, windows.height, windows.width];
  return record(name, columns, unfolded, [images, ({ data }) => {
    const sums = allocate(images.size).fill(0);
    fold(sums, data, windows);
    return record(name, sums, shape);
  }]).mean(2);
}
