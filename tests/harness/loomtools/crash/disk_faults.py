"""Disk faults."""

import glob
import os
import signal


def _with_small_disk(scene):
    return scene.choice.choice([node for node in scene.nodes if node.small_disk])


def disk_full(scene):
    node = _with_small_disk(scene)
    node.fill_disk()
    yield f"disk of {node.name} full", scene.seconds(2, 4)
    node.free_disk()


def disk_full_restart(scene):
    node = _with_small_disk(scene)
    node.fill_disk()
    yield f"disk of {node.name} full, then kill -9 and start", scene.seconds(0.5, 2)
    node.kill(signal.SIGKILL)
    node.start()
    node.may_fail = True  # Without space for its files, the node logs an error and exits.
    yield "", scene.seconds(0.5, 2)
    node.free_disk()


def disk_replaced(scene):
    node = scene.node()
    node.kill(signal.SIGKILL)
    yield f"{node.name} killed, its disk emptied", scene.seconds(0.2, 1)
    node.empty_disk()
    node.start()


def disk_damaged(scene):
    """Flips a bit in a closed log segment, whose contents were synced long ago."""
    node = scene.node()
    node.kill(signal.SIGKILL)
    segments = sorted(glob.glob(os.path.join(node.directory, "wal", "*", "*.dat")))
    where = "no segment was there"
    if segments:
        path = scene.choice.choice(segments[:-1] or segments)
        place = scene.choice.randrange(os.path.getsize(path) // 4)
        with open(path, "r+b") as segment:
            segment.seek(place)
            byte = segment.read(1)[0]
            segment.seek(place)
            segment.write(bytes([byte ^ (1 << scene.choice.randrange(8))]))
        where = f"{os.path.basename(path)} byte {place}"
    yield f"{node.name} killed, a bit of its log flipped ({where})", scene.seconds(0.2, 1)
    node.start()
