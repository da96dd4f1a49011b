/**
 * Images of an engine, for other units. Their types hide what is inside, which would otherwise make most
 * of the engine's classes part of the published API.
 */
import type { Log } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";
import { type Engine, engineFrom as engineFromOpen, imageOf as openImageOf } from "./engine.ts";
import { ImageReader as OpenReader, ImageWriter as OpenWriter } from "./session/shared_image.ts";

/** The committed state of an engine in memory. */
export interface ClusterImage {
  readonly isSealed: "cluster";
}

/** An image that a structured clone carries to another thread. */
export interface SharedImage {
  readonly isSealed: "shared";
}

/** Takes an image. No row is copied. */
export function imageOf(engine: Engine): ClusterImage {
  return openImageOf(engine) as never;
}

/** Returns a fork of the engine that an image was taken of, with a clock of its own. */
export function engineFrom(image: ClusterImage, clock: Clock): Engine {
  return engineFromOpen(image as never, clock);
}

/** Returns a function that prepares images for other threads, in steps, and writes each page only once. */
export function imageWriter(): (image: ClusterImage) => Iterator<void, SharedImage> {
  const writer = new OpenWriter();
  return (image) => writer.write(image as never) as never;
}

/** Returns a function that takes up the images of one writer. */
export function imageReader(log?: Log): (image: SharedImage) => ClusterImage {
  const reader = new OpenReader(log);
  return (image) => reader.read(image as never) as never;
}
