"""Draws the results of scale.py as SVG: a panel for each command, and in it a group of bars for each cluster size."""
from __future__ import annotations

from typing import Iterator

COLORS = ("#3f7f93", "#7a9a45", "#9c5a1e", "#c4c4c4")
PANEL_WIDTH, BAR_WIDTH, BAR_HEIGHT_MAX, BASELINE = 450, 31, 200, 290
ByMode = dict[str, dict[int, dict[str, float]]]


def label(x: float, y: float, text: str, size: int = 14, anchor: str = "middle") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" font-size="{size}" text-anchor="{anchor}">{text}</text>'


def bar(x: float, bottom: float, height: float, color: str) -> str:
    return f'<rect x="{x:.0f}" y="{bottom - height:.1f}" width="{BAR_WIDTH - 2}" height="{height:.1f}" fill="{color}"/>'


def panel(left: int, command: str, modes: ByMode) -> Iterator[str]:
    sizes = list(next(iter(modes.values())))
    unit = BAR_HEIGHT_MAX / max(row["ratio"] for rows in modes.values() for row in rows.values())
    yield label(left + PANEL_WIDTH / 2, 62, command, 16)
    for group, size in enumerate(sizes):
        ratios = [*(rows[size]["ratio"] for rows in modes.values()), sizes[0] / size]
        start = left + 25 + group * (len(ratios) + 0.5) * BAR_WIDTH
        yield label(start + len(ratios) * BAR_WIDTH / 2, BASELINE + 20, f"{size} nodes")
        for place, (ratio, color) in enumerate(zip(ratios, COLORS)):
            yield bar(start + place * BAR_WIDTH, BASELINE, ratio * unit, color)
            yield label(start + (place + 0.5) * BAR_WIDTH - 1, BASELINE - ratio * unit - 5, f"{ratio:.2f}", 11)


def draw(results: dict[str, ByMode]) -> str:
    width = PANEL_WIDTH * len(results)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="360" viewBox="0 0 {width} 360" font-family="sans-serif">',
             '<rect width="100%" height="100%" fill="white"/>',
             label(width / 2, 28, "CPU of the busiest node per request, relative to the smallest cluster (less is better)", 16)]
    for place, (command, modes) in enumerate(results.items()):
        parts += panel(place * PANEL_WIDTH, command, modes)
    for place, (name, color) in enumerate(zip([*next(iter(results.values())), "perfect scaling"], COLORS)):
        x = width / 2 + (place - 2) * 130
        parts += [bar(x, 345, 12, color), label(x + BAR_WIDTH + 4, 344, name, anchor="start")]
    return "\n".join([*parts, "</svg>\n"])
