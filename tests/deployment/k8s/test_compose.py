"""tools/compose.yaml: what its parts must agree on."""

import os
import unittest

import image
import render
import rules


def parsed():
    return render.load(render.read(os.path.join(image.ROOT, "tools"), "compose.yaml"))[0]


class Compose(unittest.TestCase):
    def setUp(self):
        self.file = parsed()
        self.services = self.file["services"]
        self.settings = {name: service["environment"] for name, service in self.services.items()}

    def test_every_variable_is_a_setting(self):
        for name, settings in self.settings.items():
            for variable, value in settings.items():
                setting = variable.removeprefix(rules.PREFIX).lower().replace("_", "-")
                self.assertIn(setting, rules.known_settings(), name)
                self.assertIsInstance(value, str, f"{variable}: YAML makes a number or a boolean of it")

    def test_the_view_is_redis_cluster_unless_the_caller_names_another(self) -> None:
        for settings in self.settings.values():
            self.assertEqual(settings["LOOMCACHE_CLUSTER_VIEW"], "${LOOMCACHE_CLUSTER_VIEW:-redis-cluster}")

    def test_seeds_are_the_services_with_their_bus_ports(self):
        nodes = {f"{name}:{int(settings['LOOMCACHE_PORT']) + 10000}"
                 for name, settings in self.settings.items()}
        for settings in self.settings.values():
            self.assertEqual(set(settings["LOOMCACHE_SEEDS"].split(",")), nodes)

    def test_clients_reach_each_node_where_it_says_it_is(self):
        published = []
        for name, service in self.services.items():
            port = self.settings[name]["LOOMCACHE_PORT"]
            http = self.settings[name]["LOOMCACHE_HTTP_PORT"]
            self.assertEqual(self.settings[name]["LOOMCACHE_CLUSTER_ANNOUNCE_HOSTNAME"], "localhost")
            self.assertIn(f"127.0.0.1:{port}:{port}", service["ports"])
            self.assertTrue(any(row.endswith(f":{http}") for row in service["ports"]))
            published += [row.rsplit(":", 1)[0] for row in service["ports"]]
        self.assertEqual(len(published), len(set(published)), "a port is published twice")

    def test_each_node_has_a_volume_of_its_own_where_the_image_keeps_its_data(self):
        directory = image.Dockerfile().last("VOLUME")
        volumes = [row.split(":") for service in self.services.values() for row in service["volumes"]]
        self.assertEqual([path for _, path in volumes], [directory] * 3)
        self.assertEqual({name for name, _ in volumes}, set(self.file["volumes"]))

    def test_containers_may_no_more_than_pods(self):
        for service in self.services.values():
            self.assertIs(service["read_only"], True)
            self.assertEqual(service["cap_drop"], ["ALL"])


if __name__ == "__main__":
    unittest.main()
