/** The layout of the cluster's picture. */

import type { NodeView } from "../scene/scene.js";

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Where a node stands, and on which side there is room for what belongs to it: no messages pass there. */
export interface NodePosition extends Point {
  /** Whether the node's name is drawn above it, and not below. */
  readonly isUp: boolean;
  /** 1 where there is room on its right, -1 on its left. */
  readonly aside: 1 | -1;
}

/** Height of the picture, in its own units; its width follows from the space that it has. */
export const HEIGHT = 600;
const MIN_WIDTH = 560;
const MAX_WIDTH = 1100;
export const RADIUS = 42;
/** Room around the nodes for what is written above, below and beside them. */
const MARGIN_X = 92;
const MARGIN_Y = 112;

/** Height of names in the picture's units, the least that they should have on a screen in px, and how much they may grow. */
const TEXT = 19;
const MIN_TEXT = 13;
const MAX_GROWTH = 1.45;

/** The dimensions that follow from the picture's space. */
export interface Frame {
  readonly width: number;
  /** The scale of text relative to the rest, so that it stays readable in a small picture. */
  readonly text: number;
}

/** @param room the space for the picture, in px */
export function frameFor(room: { readonly width: number; readonly height: number }): Frame {
  const width = Math.round(Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, (HEIGHT * room.width) / room.height)));
  const scale = Math.min(room.width / width, room.height / HEIGHT);
  return { width, text: Math.min(MAX_GROWTH, Math.max(1, MIN_TEXT / (TEXT * scale))) };
}

/** The position of each node by id: members in a ring, the first at the top, and the others at the lower corners. */
export function positionsOf(
  nodes: readonly Pick<NodeView, "id" | "member">[],
  width: number,
): ReadonlyMap<number, NodePosition> {
  const positions = new Map<number, NodePosition>();
  const members = nodes.filter(({ member }) => member);
  const ringed = members.length === 0 ? nodes : members;
  const isAlone = ringed.length === 1;
  const reach = isAlone ? { x: 0, y: 0 } : { x: Math.min(width / 2 - MARGIN_X, 330), y: HEIGHT / 2 - MARGIN_Y };
  for (const [i, { id }] of ringed.entries()) {
    const angle = (i / ringed.length) * 2 * Math.PI - Math.PI / 2;
    const [right, down] = [Math.cos(angle), Math.sin(angle)];
    positions.set(id, {
      x: width / 2 + reach.x * right,
      y: HEIGHT / 2 + reach.y * down,
      isUp: !isAlone && down < -0.1,
      aside: right < -0.1 ? -1 : 1,
    });
  }
  const waiting = nodes.filter(({ id }) => !positions.has(id));
  for (const [i, { id }] of waiting.entries()) {
    const column = i >> 1;
    const x = i % 2 === 0 ? 46 + 84 * column : width - 46 - 84 * column;
    positions.set(id, { x, y: HEIGHT - 62, isUp: false, aside: 1 });
  }
  return positions;
}

/** A point of the way between two nodes, from the rim of one to the rim of the other. Both directions keep to their right. */
export function between(from: Point, to: Point, part: number, aside = 9): Point {
  const dx = to.x - from.x;
  const dy = to.y - from.y;
  const length = Math.hypot(dx, dy) || 1;
  const way = RADIUS + 14 + (length - 2 * (RADIUS + 14)) * part;
  return {
    x: from.x + (dx / length) * way - (dy / length) * aside,
    y: from.y + (dy / length) * way + (dx / length) * aside,
  };
}
