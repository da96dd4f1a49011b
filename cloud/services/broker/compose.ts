/** The images that the broker stands in for. */
import type { Image } from "../../image_settings/container.ts";
import { KAFKA_IMAGE, REDPANDA_IMAGE } from "./_kafka_images.ts";
import { RABBITMQ_IMAGE } from "./_rabbitmq_image.ts";

export const IMAGES: readonly Image[] = [RABBITMQ_IMAGE, KAFKA_IMAGE, REDPANDA_IMAGE];
