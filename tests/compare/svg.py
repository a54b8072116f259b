"""Draws plots as SVG: panels of lines or bars, two panels in a row."""

import dataclasses
import html
import math

PANEL_WIDTH, PANEL_HEIGHT = 500, 310
LEFT, RIGHT, TOP, BOTTOM = 72, 20, 62, 50
HEAD = 64
LETTER = 6.3  # the approximate width of a letter
GREY, LIGHT, DARK = "#888888", "#e4e4e4", "#222222"
TICKS_MAX = 6


@dataclasses.dataclass
class Series:
    name: str
    points: list  # of (x, y); y None: a gap
    color: str
    dashed: bool = False


@dataclasses.dataclass
class Axis:
    """`ticks`: pairs (place, label). Default: computed from the values."""
    label: str
    ticks: list = None


@dataclasses.dataclass
class Panel:
    title: str
    x: Axis
    y: Axis
    series: list
    dots: bool = True


@dataclasses.dataclass
class Bars:
    """Ratios to a reference, which is drawn as a line at 1."""
    title: str
    label: str
    reference: str
    ratios: dict


def number(value):
    """The number in a short form."""
    for bound, unit in ((1e6, " M"), (1e4, " k")):
        if abs(value) >= bound:
            return f"{value * (1e-6 if unit == ' M' else 1e-3):.4g}{unit}"
    return f"{value:.4g}"


def linear_ticks(low, high):
    step = 10 ** math.floor(math.log10((high - low) / TICKS_MAX))
    step *= next(factor for factor in (1, 2, 5, 10) if (high - low) / (step * factor) <= TICKS_MAX)
    return [step * place for place in range(math.floor(low / step), math.ceil(high / step - 1e-9) + 1)]


class Scale:
    """Converts the values of an axis to places between `begin` and `end`."""

    def __init__(self, axis, values, begin, end):
        self.begin, self.end = begin, end
        values = [*values, *(place for place, _ in axis.ticks or [])] or [1]
        low, high = min(values), max(values)
        if axis.ticks:
            self.ticks = axis.ticks
            room = 0.04 * (high - low or 1)
            self.low, self.high = low - room, high + room
        else:
            low = min(low, 0)
            high = high if high > low else low + 1
            places = linear_ticks(low, high)
            self.ticks = [(place, number(place)) for place in places]
            self.low, self.high = places[0], places[-1]

    def place(self, at):
        return self.begin + (at - self.low) / (self.high - self.low) * (self.end - self.begin)


def text(x, y, words, size=12, anchor="middle", color=DARK, more=""):
    return f'<text x="{x:.1f}" y="{y:.1f}" font-size="{size}" text-anchor="{anchor}" fill="{color}"{more}>' \
           f'{html.escape(words)}</text>'


def line(x1, y1, x2, y2, color, more=""):
    return f'<line x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}" stroke="{color}"{more}/>'


def drawn_legend(panel):
    out, x, y = [], LEFT, 38
    for series in panel.series if len(panel.series) > 1 else []:
        if x + 34 + LETTER * len(series.name) > PANEL_WIDTH and x > LEFT:
            x, y = LEFT, y + 15
        dash = ' stroke-width="2" stroke-dasharray="5 3"' if series.dashed else ' stroke-width="2"'
        out += [line(x, y - 4, x + 20, y - 4, series.color, dash), text(x + 25, y, series.name, 11, "start")]
        x += 40 + LETTER * len(series.name)
    return out


def drawn_series(series, x, y, dots):
    out, run = [], []
    for at, value in [*series.points, (None, None)]:
        if value is not None:
            run.append(f"{x.place(at):.1f},{y.place(value):.1f}")
        elif run:
            dash = ' stroke-dasharray="5 3"' if series.dashed else ""
            out.append(f'<polyline points="{" ".join(run)}" fill="none" stroke="{series.color}" stroke-width="1.8"'
                       f'{dash}/>')
            if dots:
                out += [f'<circle cx="{cx}" cy="{cy}" r="3" fill="{series.color}"/>'
                        for cx, cy in (point.split(",") for point in run)]
            run = []
    return out


def drawn(panel):
    known = [(at, value) for series in panel.series for at, value in series.points if value is not None]
    right, bottom = PANEL_WIDTH - RIGHT, PANEL_HEIGHT - BOTTOM
    x = Scale(panel.x, [at for at, _ in known], LEFT, right)
    y = Scale(panel.y, [value for _, value in known], bottom, TOP)
    out = [text(LEFT, 18, panel.title, 14, "start", DARK, ' font-weight="bold"'), *drawn_legend(panel)]
    for at, label in y.ticks:
        out += [line(LEFT, y.place(at), right, y.place(at), LIGHT), text(LEFT - 8, y.place(at) + 4, label, 11, "end")]
    for at, label in x.ticks:
        out += [line(x.place(at), bottom, x.place(at), bottom + 5, GREY), text(x.place(at), bottom + 19, label, 11)]
    out += [line(LEFT, bottom, right, bottom, GREY), line(LEFT, TOP, LEFT, bottom, GREY),
            text((LEFT + right) / 2, PANEL_HEIGHT - 12, panel.x.label),
            text(16, (TOP + bottom) / 2, panel.y.label, 12, "middle", DARK,
                 f' transform="rotate(-90 16 {(TOP + bottom) / 2:.1f})"')]
    for series in panel.series:
        out += drawn_series(series, x, y, panel.dots)
    return out


def drawn_bars(panel):
    left, top, bottom = 230, 46, PANEL_HEIGHT - BOTTOM
    x = Scale(Axis(panel.label), [1, *panel.ratios.values()], left, PANEL_WIDTH - 2 * RIGHT)
    out = [text(16, 18, panel.title, 14, "start", DARK, ' font-weight="bold"'),
           text((x.begin + x.end) / 2, bottom + 34, panel.label)]
    for at, label in x.ticks:
        out += [line(x.place(at), top, x.place(at), bottom, LIGHT), text(x.place(at), bottom + 16, label, 11)]
    for place, (name, ratio) in enumerate(panel.ratios.items()):
        y = top + (place + 0.5) * (bottom - top) / len(panel.ratios)
        out += [text(left - 8, y + 4, name, 12, "end"), line(left, y, x.place(ratio), y, "#5b9bd5", ' stroke-width="18"'),
                text(x.place(ratio) + 4, y + 4, f"{ratio:.2f}", 11, "start")]
    return [*out, line(x.place(1), top, x.place(1), bottom, DARK), text(x.place(1), top - 5, panel.reference, 11)]


def write(path, title, note, panels):
    width, height = 2 * PANEL_WIDTH + 20, HEAD + math.ceil(len(panels) / 2) * PANEL_HEIGHT
    out = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
           f'viewBox="0 0 {width} {height}" font-family="Helvetica, Arial, sans-serif">',
           f'<rect width="{width}" height="{height}" fill="white"/>',
           text(16, 28, title, 18, "start", DARK, ' font-weight="bold"'), text(16, 48, note, 12, "start", GREY)]
    for place, panel in enumerate(panels):
        out.append(f'<g transform="translate({place % 2 * (PANEL_WIDTH + 10)} {HEAD + place // 2 * PANEL_HEIGHT})">')
        out += [*(drawn_bars if isinstance(panel, Bars) else drawn)(panel), "</g>"]
    path.write_text("\n".join([*out, "</svg>"]) + "\n")
