"""Text from clients cannot forge lines of the log."""

from loomtools import case


class Log(case.Case):
    def test_a_message_is_one_line_without_control_characters(self) -> None:
        node = self.deploy().servers[0]
        controls = [chr(code) for code in (*range(0x20), *range(0x7f, 0xa0), 0x2028, 0x2029)]
        for control in controls:
            node.call("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, f"grüße{control}forged".encode())
        self.eventually(lambda: node.log().count("forged"), len(controls))
        self.assertEqual([line.partition(" script: ")[2] for line in node.log().splitlines() if "forged" in line],
                         ["grüße" + "".join(f"\\x{byte:02x}" for byte in control.encode()) + "forged"
                          for control in controls])


if __name__ == "__main__":
    case.main()
