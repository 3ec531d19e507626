"""Faults of links between nodes, and between nodes and clients."""

from .network import between, both_ways


def _names(nodes):
    return ", ".join(node.name for node in nodes)


def _all_links(scene):
    return [(a, b) for a in scene.network.nodes for b in scene.network.nodes if a != b]


def _links_of(scene, node):
    return between([node.index], scene.network.nodes)


def isolate_leader(scene):
    leader, role = scene.leader()
    scene.network.cut(_links_of(scene, leader))
    yield f"{leader.name}, {role}, cut off from the nodes", scene.seconds(1.5, 4)


def vanish_leader(scene):
    leader, role = scene.leader()
    scene.network.cut(_links_of(scene, leader) + between([leader.index], [scene.network.clients]))
    yield f"{leader.name}, {role}, cut off from nodes and clients", scene.seconds(1.5, 4)


def isolate_node(scene):
    node = scene.node()
    scene.network.cut(_links_of(scene, node))
    yield f"{node.name} cut off from the nodes", scene.seconds(1.5, 4)


def halves(scene):
    majority = scene.majority()
    minority = [node for node in scene.nodes if node not in majority]
    scene.network.cut(between([n.index for n in majority], [n.index for n in minority]))
    yield f"{_names(majority)} | {_names(minority)}", scene.seconds(1.5, 4)


def scatter(scene):
    scene.network.cut(_all_links(scene))
    yield "no node sees another", scene.seconds(1, 3)


def cut_link(scene):
    a, b = scene.choice.sample(scene.nodes, 2)
    scene.network.cut(both_ways([(a.index, b.index)]))
    yield f"no link between {a.name} and {b.name}", scene.seconds(2, 4)


def ring(scene):
    order = [node.index for node in scene.choice.sample(scene.nodes, len(scene.nodes))]
    size = len(order)
    kept = set(both_ways((order[i], order[(i + 1) % size]) for i in range(size)))
    scene.network.cut(pair for pair in _all_links(scene) if pair not in kept)
    yield "a ring of nodes " + "-".join(str(i + 1) for i in order), scene.seconds(2, 4)


def bridge(scene):
    order = scene.choice.sample(scene.nodes, len(scene.nodes))
    middle = len(order) // 2
    left, right = order[:middle], order[middle + 1:]
    scene.network.cut(between([n.index for n in left], [n.index for n in right]))
    yield f"{_names(left)} | {_names(right)}, {order[middle].name} sees both", scene.seconds(2, 4)


def deaf_leader(scene):
    leader, role = scene.leader()
    scene.network.cut((other, leader.index) for other in scene.network.peers(leader.index))
    yield f"{leader.name}, {role}, hears no node", scene.seconds(1.5, 4)


def mute_leader(scene):
    leader, role = scene.leader()
    scene.network.cut((leader.index, other) for other in scene.network.peers(leader.index))
    yield f"{leader.name}, {role}, is heard by no node", scene.seconds(1.5, 4)


def one_way_link(scene):
    a, b = scene.choice.sample(scene.nodes, 2)
    scene.network.cut([(a.index, b.index)])
    yield f"{b.name} does not hear {a.name}", scene.seconds(2, 4)


def flapping_node(scene):
    node = scene.node()
    for _ in range(scene.choice.randint(4, 8)):
        scene.network.cut(_links_of(scene, node))
        yield f"{node.name} comes and goes", scene.seconds(0.1, 1)
        scene.network.heal()
        yield "", scene.seconds(0.1, 1)


def flapping_links(scene):
    for _ in range(scene.choice.randint(5, 10)):
        links = _all_links(scene)
        scene.network.cut(scene.choice.sample(links, scene.choice.randint(1, len(links))))
        yield "random links come and go", scene.seconds(0.1, 0.8)
        scene.network.heal()
        yield "", scene.seconds(0, 0.5)


def slow_links(scene):
    scene.network.set(_all_links(scene), delay_us=60_000, jitter_us=40_000)
    yield "60 ms between the nodes", scene.seconds(2, 4)


def slow_leader(scene):
    leader, role = scene.leader()
    scene.network.set(_links_of(scene, leader), delay_us=150_000, jitter_us=100_000)
    yield f"{leader.name}, {role}, is 150 ms away", scene.seconds(2, 4)


def narrow_links(scene):
    scene.network.set(_all_links(scene), bytes_per_s_max=64_000)
    yield "512 kbit/s between the nodes", scene.seconds(2, 4)


def lossy_links(scene):
    loss = scene.seconds(0.05, 0.25)
    scene.network.set(_all_links(scene), loss=loss)
    yield f"{loss:.0%} of packets between nodes lost", scene.seconds(2, 4)


def lossy_leader(scene):
    leader, role = scene.leader()
    scene.network.set(_links_of(scene, leader), loss=0.4)
    yield f"40% of packets of {leader.name}, {role}, lost", scene.seconds(2, 4)


def shuffling_links(scene):
    scene.network.set(_all_links(scene), duplicate=0.2, reorder=0.25, reorder_us=8000,
                      delay_us=5000, jitter_us=5000)
    yield "packets duplicated and reordered", scene.seconds(2, 4)


def small_packets_only(scene):
    leader, role = scene.leader()
    scene.network.set(_links_of(scene, leader), packet_bytes_max=600)
    yield f"no packet over 600 bytes around {leader.name}, {role}", scene.seconds(2, 4)


def lossy_clients(scene):
    scene.network.set(between([scene.network.clients], scene.network.nodes), loss=0.1,
                      delay_us=20_000, jitter_us=20_000)
    yield "10% of clients' packets lost", scene.seconds(2, 4)


def cut_clients(scene):
    scene.network.cut(between([scene.network.clients], scene.network.nodes))
    yield "clients cut off", scene.seconds(1, 2.5)
